#!/bin/bash
# Check the Python files, shell scripts and scripts of the web page that were added after release 033978d. Older files are not checked.
set -euo pipefail
cd "$(dirname "$0")/.."

release=033978d
if ! git cat-file -e "$release^{commit}"; then
	echo "lint: the history has no commit $release: use a complete clone (git fetch --unshallow)" >&2
	exit 1
fi

python=() shell=() javascript=()
while IFS= read -r -d '' file; do
	[ -f "$file" ] || continue
	case $file in
	*.py) python+=("$file") ;;
	agent/web/*.js | docs/site/theme/copy.js) javascript+=("$file") ;;
	*.sh | *.bash) shell+=("$file") ;;
	*)
		case $(head -c 80 "$file" | tr -d '\0' | sed -n 1p) in
		'#!'*python*) python+=("$file") ;;
		'#!'*[/\ ]sh* | '#!'*bash*) shell+=("$file") ;;
		esac
		;;
	esac
done < <(git diff -z --name-only --find-renames --diff-filter=A "$release" && git ls-files -z --others --exclude-standard)

status=0
for file in "${shell[@]}"; do
	shellcheck "$file" || status=1
done
for file in "${python[@]}"; do
	# E402: Ansible modules have their documentation before the imports.
	flake8 --max-line-length 160 --per-file-ignores 'ansible/*:E402' "$file" || status=1
	case /$file in */test/* | */tests/* | */testdata/* | */test_*.py | *_test.py) continue ;; esac
	mypy --cache-dir .cache/mypy --no-error-summary --disallow-untyped-defs --explicit-package-bases \
		--ignore-missing-imports --follow-imports silent "$file" || status=1
done
# tsc checks only the files that ask for it, and so leaves out the older files that they import.
for file in "${javascript[@]}"; do
	if ! grep -qx '// @ts-check' "$file"; then
		echo "$file: the first line must be // @ts-check" >&2
		status=1
	fi
done
test/typescript/tsc.sh --allowJs --noEmit --strict --noUnusedLocals --noUnusedParameters --skipLibCheck --target es2022 "${javascript[@]}" || status=1
echo "lint: checked ${#python[@]} Python files, ${#shell[@]} shell scripts and ${#javascript[@]} JavaScript files"
exit $status
