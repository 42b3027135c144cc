#!/bin/bash
# Run tests with their full length, package by package. `make soak` builds the programs and runs this script.
#
#	soak.sh DIRECTORY [PACKAGE...]    a PACKAGE is test/slurm or agent/...; the default is all packages
#
# Each run of a package adds a log to DIRECTORY, and a line to DIRECTORY/results.tsv:
# package, commit, LUNA_SOAK, result, seconds, log. A package that has passed on the same clean commit does not run again.
set -euo pipefail

dir=${1:?usage: soak.sh DIRECTORY [PACKAGE...]}
shift
results=$dir/results.tsv
export LUNA_SOAK=${LUNA_SOAK:-1}
unset LUNA_PROGRAMS # would select the programs of another commit
: "${GO:=go}"

# list prints the directories of the packages with tests that match the arguments.
list() {
	local pattern found
	for pattern; do
		found=$($GO list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' "./$pattern") || found=
		if [ -z "$found" ]; then
			echo "soak: '$pattern' is no package with tests: name a directory such as test/slurm" >&2
			return 2
		fi
		xargs -d '\n' realpath --relative-to . <<<"$found"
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

# run tests a package, and records the result.
run() {
	local package=$1 began=$SECONDS result=pass log
	log=$(mktemp "$dir/$(date -u +%Y%m%dT%H%M%S)-${package//\//-}-XXX.log")
	chmod 644 "$log"
	echo "soak: $package: $log"
	# -run, -skip and -short override a selection in GOFLAGS.
	{ $GO test -json -vet=off -count=1 -run= -skip= -short=false -timeout 6h "./$package" | ${RESULTS:?} -v; } &>"$log" || result=fail
	[ -z "$interrupted" ] || result=interrupted
	[ "$result" != fail ] || tail -n 40 "$log"
	# After a change of the source, the programs and the tests do not belong to one commit.
	[ "$(state)" = "$commit" ] || commit=${commit%-dirty}-dirty
	printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$package" "$commit" "$LUNA_SOAK" "$result" "$((SECONDS - began))" "$log" >>"$results"
}

# recorded prints the last result of a package for the present commit and LUNA_SOAK.
recorded() {
	awk -v key="$1\t$commit\t$LUNA_SOAK\t" 'index($0, key) == 1 { last = $0 } END { print last }' "$results"
}

has_passed() { [ "$(recorded "$1" | cut -f 4)" = pass ]; }

packages=$(list "${@:-...}")
if [ ! -d "$dir" ]; then
	mkdir -p "$dir"
	echo '*' >"$dir/.gitignore"
fi
touch "$results"
commit=$(state)
interrupted='' status=0 summary=()
trap 'interrupted=yes status=130' INT TERM HUP

for package in $packages; do
	[ -z "$interrupted" ] || break
	if [[ $commit != *-dirty ]] && has_passed "$package"; then
		echo "soak: $package: has already passed"
	else
		run "$package"
	fi
	has_passed "$package" || status=1
	summary+=("$(recorded "$package")")
done

echo
printf '%s\n' "${summary[@]}" | awk -F '\t' '{ printf "%-11s %-32s %s %6d s  %s\n", $4, $1, $2, $5, $6 }'
[[ $commit != *-dirty ]] || echo "soak: results with -dirty belong to no commit, so these packages will run again"
exit $status
