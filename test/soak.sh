#!/bin/bash
# Run tests with their full length, in parts. `make soak` builds the programs and runs this script.
#
#	soak.sh DIRECTORY [SELECTION...]    a SELECTION is test/slurm, agent/... or the name of a part; the default is all packages
#
# A part is a line of test/soak-parts.txt, or the remaining tests of a package. SOAK_JOBS parts run at the same time, except for
# those of the packages in ALONE. Each run of a part adds a log to DIRECTORY, and a line to DIRECTORY/results.tsv:
# part, commit, LUNA_SOAK, result, seconds, log. A part that has passed on the same clean commit does not run again.
set -euo pipefail -o noglob

dir=${1:?usage: soak.sh DIRECTORY [SELECTION...]}
shift
results=$dir/results.tsv
export LUNA_SOAK=${LUNA_SOAK:-1}
unset LUNA_PROGRAMS # would select the programs of another commit
: "${GO:=go}" "${SOAK_JOBS:=2}"
if [[ ! $LUNA_SOAK =~ ^[1-9][0-9]*([hms]([0-9]+[ms])*)?$ || ! $SOAK_JOBS =~ ^[1-9][0-9]*$ ]]; then
	echo "soak: LUNA_SOAK is '$LUNA_SOAK' and SOAK_JOBS is '$SOAK_JOBS': use numbers from 1, or for LUNA_SOAK a duration such as 5m" >&2
	exit 2
fi
budget=$((40 * 60)) # seconds for a part

# listed prints the lines of soak-parts.txt for a package.
listed() { awk -F : -v package="$1" '$1 == package' test/soak-parts.txt; }

# expression converts such lines to a value for -run or -skip.
expression() { cut -d : -f 2 | tr , '\n' | sed 's,[^/]*,^&$,g' | paste -sd '|'; }

# list prints the parts that match the arguments.
list() {
	local pattern found package
	for pattern; do
		if [[ $pattern == *:Test* ]]; then
			echo "$pattern"
			continue
		fi
		found=$($GO list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' "./$pattern") || found=
		if [ -z "$found" ]; then
			echo "soak: '$pattern' is no package with tests: name a directory such as test/slurm" >&2
			return 2
		fi
		for package in $(xargs -d '\n' realpath --relative-to . <<<"$found"); do
			listed "$package"
			echo "$package"
		done
	done
}

# state prints the commit, with -dirty if the files differ from the commit.
state() {
	local commit=unknown changes=unknown
	if [ -e .git ]; then
		commit=$(git rev-parse --short=12 HEAD) || return
		changes=$(git status --porcelain --untracked-files=normal) || return
	fi
	echo "$commit${changes:+-dirty}"
}

# run tests a part, and records the result. It runs in the background.
run() {
	local part=$1 package=${1%%:*} began=$SECONDS result=pass log selection
	trap 'interrupted=yes' INT TERM HUP
	log=$(mktemp "$dir/$(date -u +%Y%m%dT%H%M%S)-${package//\//-}-XXX.log")
	chmod 644 "$log"
	echo "soak: $part: $log"
	# -run, -skip and -short override a selection in GOFLAGS.
	selection=(-run= "-skip=$(listed "$package" | expression)")
	[ "$part" = "$package" ] || selection=("-run=$(expression <<<"$part")" -skip= -parallel=1)
	{ $GO test -json -vet=off -count=1 -exec "'$tools/cost.sh' --package" "${selection[@]}" -short=false -timeout 6h "./$package" | ${RESULTS:?} -v; } &>"$log" || result=fail
	[ -z "$interrupted" ] || result=interrupted
	[ "$result" != fail ] || tail -n 40 "$log"
	follow_changes
	printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$part" "$commit" "$LUNA_SOAK" "$result" "$((SECONDS - began))" "$log" | tee -a "$results" >>"$summary"
}

# After a change of the source, the programs and the tests do not belong to one commit.
follow_changes() { [ "$(state)" = "$commit" ] || commit=${commit%-dirty}-dirty; }

# recorded prints the last result of a part for the present commit and LUNA_SOAK.
recorded() {
	awk -v key="$1\t$commit\t$LUNA_SOAK\t" 'index($0, key) == 1 { last = $0 } END { print last }' "$results"
}

# wait_below waits until fewer parts are running than the argument says.
wait_below() {
	while [ "$(jobs -pr | wc -l)" -ge "$1" ]; do
		wait -n || true
	done
}

# run_all JOBS PART... runs the parts that have not passed yet.
run_all() {
	local part
	for part in "${@:2}"; do
		wait_below "$1"
		[ -z "$interrupted" ] || break
		follow_changes
		if [[ $commit != *-dirty && $(recorded "$part" | cut -f 4) == pass ]]; then
			echo "soak: $part: has already passed"
			recorded "$part" >>"$summary"
		else
			run "$part" &
		fi
	done
	wait_below 1
}

parts=$(list "${@:-...}")
sharing=() alone=()
for part in $parts; do
	case " ${ALONE:-} " in
	*" ./${part%%:*} "*) alone+=("$part") ;;
	*) sharing+=("$part") ;;
	esac
done
if [ ! -d "$dir" ]; then
	mkdir -p "$dir"
	echo '*' >"$dir/.gitignore"
fi
touch "$results"
tools=$(realpath "$(dirname "$0")")
commit=$(state)
[[ $commit != *-dirty ]] || echo 'soak: git status shows uncommitted files, so a later call cannot continue this run'
summary=$(mktemp)
interrupted=''
trap 'rm "$summary"' EXIT
trap 'interrupted=yes' INT TERM HUP

run_all "$SOAK_JOBS" "${sharing[@]}"
run_all 1 "${alone[@]}"

echo
awk -F '\t' -v budget=$budget '
	{ printf "%-11s %s %6d s  %s  %s\n", $4, $2, $5, $1, $6 }
	$3 == 1 && $5 > budget { print "soak: this part has exceeded " budget / 60 " minutes: split it in test/soak-parts.txt" }
	$2 ~ /-dirty$/ { dirty = 1 }
	END { if (dirty) print "soak: results with -dirty belong to no commit, so these parts will run again" }' "$summary"
[ -z "$interrupted" ] || exit 130
[ "$(cut -f 4 "$summary" | grep -cx pass)" = "$(wc -l <<<"$parts")" ]
