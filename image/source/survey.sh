# shellcheck shell=sh disable=SC2016
# The questions of a grab to its host. They change nothing. Each field of an answer ends with a zero byte.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
export PATH LC_ALL=C
set -e

need() {
	for program; do
		[ -n "$(command -v "$program")" ] || { echo "$program is missing: install coreutils and findutils there" >&2; exit 1; }
	done
}

# content PATH prints a file, if it exists.
content() {
	[ -e "$1" ] || [ -L "$1" ] || return 0
	cat "$1"
	printf '\0'
}

# describe PATH prints the path without links, the size and the hash. Only a regular file has a size and a hash.
describe() {
	need readlink stat sha256sum
	readlink -mz -- "$1"
	size=
	sum=
	if [ -f "$1" ]; then
		size=$(stat -L -c %s -- "$1")
		sum=$(sha256sum <"$1")
	fi
	printf '%s\0' "$size" "${sum%% *}"
}

# search DIRECTORY CONDITION... prints the path and the hash of each matching file of a file system. An unreadable file has no hash.
search() {
	need find sha256sum
	directory=$1
	shift
	[ -d "$directory" ] || return 0
	# Status 1 means a file that has vanished, or that rsync cannot read either.
	find "$directory" -xdev -type f \( "$@" \) -exec sh -c 'for f; do sum=$(sha256sum <"$f"); printf "%s\0" "$f" "${sum%% *}"; done' sh {} + || [ $? = 1 ]
}

# loaders DIRECTORY prints the programs of an EFI system partition that belong to rpm packages.
loaders() {
	for file in "$1"/EFI/*/*.efi; do
		if [ -f "$file" ] && rpm -qf "$file" >&2; then
			printf '%s\0' "$file"
		fi
	done
}
