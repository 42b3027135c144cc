#!/bin/bash
# Report the CPU time of tests.
#
#	cost.sh TITLE COMMAND...        runs a command, and prints its CPU time and its most expensive packages
#	cost.sh --package PROGRAM...    for go test -exec: runs the tests of a package, and adds their time to the report
#
# The times include child processes, such as heads and QEMU.
set -u
title=${1:?usage: cost.sh TITLE COMMAND...}
shift
outer=${LUNA_COSTS:-/dev/null} # the lines of the report of which this run is a part

# timed NAME FILE COMMAND... runs the command, and appends the name with user, system and elapsed seconds to the file.
timed() {
	local TIMEFORMAT="$1 %U %S %R" file=$2
	shift 2
	{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$file"
}

if [ "$title" = --package ]; then
	package=$(realpath --relative-to "$(dirname "$0")/.." .)
	[[ $package/ != test/* ]] || unset GOGC # the heads of the lab run as they do in production
	timed "$package" "$outer" "$@"
	exit
fi

dir=$(mktemp -d) || exit
trap 'rm -r "$dir"' EXIT
touch "$dir/packages"
LUNA_COSTS=$dir/packages timed total "$dir/total" "$@"
status=$?
cat "$dir/packages" >>"$outer"

# The locale can have a decimal comma.
cat "$dir/packages" "$dir/total" | tr , . | LC_ALL=C awk -v title="$title" '
	$1 == "total" { total = $2 + $3; elapsed = $4; next }
	NF == 4 { cpu[$1] += $2 + $3; tests += $2 + $3 }
	END {
		printf "%s took %d:%02d minutes and %d s of CPU time, most of it for:\n", title, elapsed / 60, elapsed % 60, total
		fflush()
		cpu["(compiler and other tools)"] = total - tests
		for (name in cpu) printf "%7d s  %s\n", cpu[name], name | "sort -rn | sed -n 1,10p"
	}'
exit $status
