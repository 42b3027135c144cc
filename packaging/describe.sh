#!/bin/sh
# Describe the source in a clone or from git archive. Tags and an enclosing repository have no influence.
#
#	describe.sh number     2.0.0
#	describe.sh version    2.0.0+1234567, with .dirty after uncommitted changes; 2.0.0 if the commit is unknown
#	describe.sh time       the time of the commit in seconds since 1970, or the present time
set -eu
cd "$(dirname "$0")"/..

number=$(cat internal/buildversion/number.txt)
origin=$(sed '/^\$/d' internal/buildversion/archive.txt)
changes=
if [ -e .git ] && head=$(git log -1 --no-show-signature --format='%H %ct'); then
	origin=$head
	changes=$(git status --porcelain)
fi
commit=$(printf %.7s "$origin")
time=${origin#* }

case ${1:-} in
number) echo "$number" ;;
version) echo "$number${commit:++$commit}${changes:+.dirty}" ;;
time) echo "${time:-$(date +%s)}" ;;
*)
	echo "usage: describe.sh number|version|time" >&2
	exit 2
	;;
esac
