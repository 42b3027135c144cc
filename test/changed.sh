#!/bin/bash
# Print the packages whose tests a change can affect, for `make test-changed`.
#
#	changed.sh COMMIT    compares the files, including new ones, with the last common ancestor of COMMIT and HEAD
set -euo pipefail
since=${1:?usage: changed.sh COMMIT}
: "${GO:=go}"

if ! ancestor=$(git merge-base "$since" HEAD 2>/dev/null); then
	echo "changed: '$since' is no commit of this history: use for example SINCE=main or SINCE=HEAD~3" >&2
	exit 2
fi
module=$($GO list -m)

# owner prints the package in whose directory a file is, or else the nearest package above.
owner() {
	local dir=${1%%/testdata/*}
	until [ "$dir" = . ] || compgen -G "$dir/*.go" >/dev/null; do
		dir=$(dirname "$dir")
	done
	dir=$module/$dir
	echo "${dir%/.}"
}

# changes prints "tests PACKAGE" if a change concerns only these tests, and "source PACKAGE" if it also concerns the importers.
changes() {
	local file reader
	while IFS= read -r -d '' file; do
		echo "tests $module" # they check all files
		case $file in
		go.mod | go.sum) echo source testing ;;
		*_test.go | */testdata/* | *.md) echo "tests $(owner "$file")" ;;
		*) echo "source $(owner "$file")" ;;
		esac
		[[ $file != *.go ]] || continue
		# Tests also read files in other directories, such as the manual.
		for reader in $(git grep -lF -e "../${file%%/*}" -e "\"..\", \"${file%%/*}\"" -- '*_test.go'); do
			echo "tests $(owner "$reader")"
		done
	done < <(git diff -z --name-only --no-renames "$ancestor" && git ls-files -z --others --exclude-standard)
}

{
	changes
	$GO list -e -test -f '{{.ImportPath}} {{join .Deps " "}}' ./...
} | awk '
	$1 == "tests" { tests[$2] }
	$1 == "source" { tests[$2]; source[$2] }
	sub(/\.test$/, "", $1) {
		affected = $1 in tests
		for (i = 2; i <= NF; i++) if ($i in source) affected = 1
		if (affected) print $1
	}'
