# shellcheck shell=sh
# Waits for the end of the start, and prints the facts about a node. Each section begins with a line "@@ NAME".
# $patience limits the wait, in seconds. $suspects has a line for each further unit to describe.
# The script starts few programs, because an emulated machine is slow.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"

show() {
	echo "@@ $1"
	read -r line <"$2"
	printf '%s\n' "$line"
}

# locate PROGRAM sets $file. "command -v" would prefer a command of the shell.
locate() {
	file=$1
	case $1 in /*) return ;; esac
	for file in "/usr/local/sbin/$1" "/usr/local/bin/$1" "/usr/sbin/$1" "/usr/bin/$1" "/sbin/$1" "/bin/$1"; do
		[ ! -e "$file" ] || return 0
	done
}

# obstacle PROGRAM prints why a program cannot start. A second argument means that the program has its own path for libraries.
obstacle() {
	locate "$1"
	if [ ! -e "$file" ]; then
		echo "$1 is missing"
	elif [ ! -f "$file" ] || [ ! -x "$file" ]; then
		echo "$1 is not executable"
	elif read -r interpreter argument _ <"$file" && [ "${interpreter#\#!}" != "$interpreter" ]; then
		interpreter=${interpreter#\#!}
		case ${interpreter##*/}:$argument in :* | env:[!-]*) interpreter=$argument ;; esac
		locate "$interpreter"
		[ -x "$file" ] || echo "the interpreter $interpreter of $1 is missing"
	elif [ -z "${2:-}" ]; then
		ldd "$file" 2>/dev/null | while read -r library arrow place _; do
			[ "$arrow $place" != "=> not" ] || echo "the library $library of $1 is missing"
		done
	fi
}

# obstacles UNIT prints why a service cannot start. It passes over what may be on a shared file system, and what a condition may test.
obstacles() {
	printf '@@ obstacles %s\n' "$1"
	case $1 in *.service) ;; *) return ;; esac
	properties=$(systemctl show -p ExecStartPre,ExecStart,ExecStartPost,Environment,EnvironmentFiles,RootDirectory,RootImage -- "$1")
	case $properties in *RootDirectory=/* | *RootImage=/*) return ;; esac
	found=$(
		libraries=
		case $properties in *LD_LIBRARY_PATH=*) libraries=own ;; esac
		while read -r setting required; do
			case $setting in EnvironmentFiles=/etc/*) file=${setting#*=} ;; *) continue ;; esac
			! grep -qs LD_LIBRARY_PATH= "$file" || libraries=own
			case $required:$file in *=yes* | *\**) ;; *) [ -e "$file" ] || echo "$file is missing" ;; esac
		done <<-END
			$properties
		END
		printf '%s\n' "$properties" | sed -En 's,^Exec\w*=\{ path=((/usr)?/(s?bin|lib|libexec)/[^ ]*|[^/ ]+) .*ignore_errors=no.*,\1,p' | while read -r program; do
			obstacle "$program" $libraries
		done
	)
	[ -z "$found" ] || systemctl cat -- "$1" | grep -q '^Condition.*=[|/]*/' || printf '%s\n' "$found"
}

# blocked_services prints the services that wait for another unit, or whose dependency has failed.
blocked_services() {
	{
		systemctl list-jobs --no-legend --full | sed -n 's/^ *[0-9]* \([^ ]*\.service\) *start *waiting *$/\1/p'
		journalctl --quiet --boot --output=export JOB_RESULT=dependency | sed -n 's/^UNIT=\(.*\.service\)$/\1/p'
	} | sort -u
}

# later_services prints the services of the site that a timer, a socket or a path starts.
later_services() {
	for trigger in /etc/systemd/system/*.timer /etc/systemd/system/*.socket /etc/systemd/system/*.path; do
		name=${trigger##*/}
		[ ! -f "${trigger%.*}.service" ] || ! systemctl is-active --quiet -- "$name" || printf '%s\n' "${name%.*}.service"
	done
}

# wanted_mounts prints "NAME TYPE SOURCE OPTIONS" for each mount of the site that systemd wants and does not have, and for
# each entry in the maps of autofs.
wanted_mounts() {
	{
		systemctl show --all -p Id,Type,What,Options,ActiveState,FragmentPath,RequiredBy,WantedBy,TriggeredBy -- '*.mount'
		echo
	} | while IFS='=' read -r key value; do
		case $key=$value in
		Id=*) name=$value ;;
		Type=*) type=$value ;;
		What=*) source=${value%% *} ;;
		Options=*) options=$value ;;
		ActiveState=active) mounted=yes ;;
		FragmentPath=/etc/* | FragmentPath=/run/* | ActiveState=failed) of_site=yes ;;
		*By=?*) wanted=yes ;;
		=)
			[ "${of_site:-},${wanted:-},${mounted:-}" != yes,yes, ] || printf '%s\n' "${name:-} ${type:-auto} ${source:-none} ${options:-}"
			unset name type source options of_site wanted mounted
			;;
		esac
	done
	[ ! -e /etc/auto.master ] || ! systemctl is-active --quiet autofs.service || autofs_entries
}

# autofs_entries reads the maps that are plain files. The default type is NFS.
autofs_entries() {
	cat /etc/auto.master /etc/auto.master.d/*.autofs 2>/dev/null | while read -r point map defaults; do
		map=${map#file:}
		case $point:$map in /*:/*) ;; /*:*) map=/etc/$map ;; *) continue ;; esac
		{ [ -f "$map" ] && [ ! -x "$map" ]; } || continue
		while read -r key entry; do
			case $key:$entry in \#* | *: | *\\ | *[[:space:]:]:/[!/]*) continue ;; esac # a comment, a continued line or a local path
			both="$defaults $entry"
			case $both in *fstype=*) type=${both##*fstype=} ;; *) type=nfs ;; esac
			source=${entry##*[[:space:]]}
			printf '%s\n' "autofs.service ${type%%[,[:space:]]*} ${source#:} $both"
		done <"$map"
	done
}

# means_for TYPE prints the programs and the drivers that exist for a type of file system.
means_for() {
	for program in "mount.$1" "mount.${1%%.*}" "mount.${1%%.*}3" "${1#*.}"; do
		[ -n "$(obstacle "$program")" ] || echo "program $program"
	done
	for driver in "${1%%.*}" fuse; do
		if grep -qw -- "$driver" /proc/filesystems || modprobe -qn -- "fs-$driver" || modprobe -qn -- "$driver"; then
			echo "driver $driver"
		fi
	done
}

# missing_modules FILE... prints the modules in files of modules-load.d(5) that the kernel lacks. A file in /etc hides the others.
missing_modules() {
	[ -n "$(command -v modprobe)" ] || return 0
	for file; do
		[ -f "$file" ] || continue
		case $file in /usr/*) [ ! -e "/etc${file#/usr/lib}" ] || continue ;; esac
		while read -r module _ || [ -n "$module" ]; do
			case $module in '' | [#\;]*) ;; *) modprobe -qn -- "$module" || printf '%s\n' "$file names the module $module" ;; esac
		done <"$file"
	done
}

if [ -d /run/systemd/system ]; then
	# systemd before version 240 has no option --wait.
	IFS=. read -r start _ </proc/uptime
	now=$start
	while state=$(systemctl is-system-running); [ $((now - start)) -lt "${patience:?}" ]; do
		case $state in initializing | starting) sleep 1 ;; *) break ;; esac
		IFS=. read -r now _ </proc/uptime
	done
	printf '@@ state\n%s\n' "$state"
	{
		systemctl list-units --all --plain --no-legend --full --state=failed,activating,bad-setting,error
		printf %s "${suspects:-}"
	} | while read -r unit _; do
		printf '@@ units\n%s\n@@ unit %s\n' "$unit" "$unit"
		systemctl show -p LoadState,ActiveState,SubState,Result,NRestarts,After,ExecMainCode,ExecMainStatus,ExecStart -- "$unit"
		printf '@@ exits %s\n' "$unit"
		journalctl --quiet --boot --output=export _PID=1 UNIT="$unit" | sed -En '/^(EXIT_CODE|EXIT_STATUS|UNIT_RESULT)=/p'
		obstacles "$unit"
		printf '@@ journal %s\n' "$unit"
		journalctl --quiet --boot --output=cat --lines=30 --unit="$unit"
	done
	[ "$state" = running ] || blocked_services | while read -r unit; do
		printf '@@ blocked\n%s\n' "$unit"
		obstacles "$unit"
	done
	later_services | while read -r unit; do
		printf '@@ later\n%s\n' "$unit"
		obstacles "$unit"
	done
	examined=' '
	wanted_mounts | while read -r name type rest; do
		printf '@@ wanted mounts\n%s\n@@ means\n' "$name $type $rest"
		case $examined in *" $type "*) continue ;; esac
		examined="$examined$type "
		means_for "$type"
	done
	echo "@@ missing modules"
	missing_modules /etc/modules-load.d/*.conf /usr/lib/modules-load.d/*.conf
	echo "@@ dangling"
	for link in /etc/systemd/system/multi-user.target.wants/*; do
		[ ! -L "$link" ] || [ -e "$link" ] || systemctl cat -- "${link##*/}" >/dev/null 2>&1 || printf '%s\n' "${link##*/}"
	done
fi

show hostname /proc/sys/kernel/hostname
show kernel /proc/sys/kernel/osrelease
show options /proc/cmdline
echo "@@ mounts"
while read -r _ mount type _; do
	printf '%s %s\n' "$mount" "$type"
done </proc/mounts
echo "@@ shells"
missing=' '
while IFS=: read -r _ _ _ _ _ _ shell; do
	case $missing in *" $shell "*) continue ;; esac
	[ -x "${shell:-/bin/sh}" ] || missing="$missing$shell "
done </etc/passwd
printf '%s\n' "$missing"
echo "@@ findmnt"
command -v findmnt
echo "@@ fstab"
[ ! -s /etc/fstab ] || findmnt --fstab >/dev/null
echo "@@ addresses"
ip -oneline address 2>/dev/null | while read -r _ _ _ address _; do
	echo "$address"
done
