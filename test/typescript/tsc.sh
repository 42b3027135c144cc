#!/bin/bash
# Run the TypeScript compiler of package-lock.json, and install it in .cache first if it is missing.
# Only the installation needs Node.js. The compiler is a static program, so it also runs in the container of test/container.sh.
set -euo pipefail
here=$(dirname "$0")
cache=$here/../../.cache/typescript

if ! cmp -s "$here/package-lock.json" "$cache/installed"; then
	if ! command -v npm >/dev/null; then
		echo "lint: the type checker for JavaScript is installed with npm, which is not in PATH: install Node.js 26 or later" >&2
		exit 1
	fi
	rm -rf "$cache"
	mkdir -p "$cache"
	cp "$here"/package*.json "$cache"
	npm ci --prefix "$cache" --engine-strict --include dev --ignore-scripts --no-audit --no-fund --loglevel error >&2
	cp "$here/package-lock.json" "$cache/installed"
fi
exec "$cache"/node_modules/@typescript/typescript-linux-*/lib/tsc "$@"
