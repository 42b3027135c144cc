#!/bin/sh
# Build the packages. `make packages` runs this script.
#
#	build.sh DESCRIPTION DIRECTORY
#
# DESCRIPTION is the output of `describe.sh version`. The packages are written to DIRECTORY. The environment variables ARCHES and
# FORMATS select architectures and formats. The defaults are amd64 and arm64, deb and rpm. Temporary files are in a
# directory in .cache.
set -eu
umask 022 # mode of the files in the packages

description=${1:?usage: build.sh DESCRIPTION DIRECTORY} dist=${2:?usage: build.sh DESCRIPTION DIRECTORY}
cd "$(dirname "$0")"/..
# nfpm is not in go.mod, because nfpm depends on about 100 modules that Luna does not need. Dependencies of version 2.44
# and later are not available.
nfpm="${GO:=go} run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1"

SOURCE_DATE_EPOCH=$(packaging/describe.sh time)
date=$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)
VERSION=$(packaging/version.sh "$description" "$date")
export SOURCE_DATE_EPOCH VERSION CGO_ENABLED=0

mkdir -p .cache "$dist"
work=$(mktemp -d "$PWD"/.cache/packages.XXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 143' INT TERM

compile() { # PROGRAM ARCH
	GOARCH=$2 $GO build -trimpath -ldflags "-s -w -X main.version=$description" -o "$work/bin-$2/" ./cmd/"$1"
}

here=$($GO env GOHOSTARCH)
compile luna "$here" # prints the completion scripts and man pages for all architectures
compile luna-install amd64
compile luna-install arm64
for ARCH in ${ARCHES:-amd64 arm64}; do
	[ "$ARCH" = "$here" ] || compile luna "$ARCH"
	[ -e "$work/bin-$ARCH/luna-install" ] || compile luna-install "$ARCH"
	case $ARCH in arm64) other=amd64 ;; *) other=arm64 ;; esac
	cp "$work/bin-$other/luna-install" "$work/bin-$ARCH/luna-install-$other"
	for part in head client; do
		case $part in head) package=luna ;; client) package=luna-client ;; esac
		STAGE=$work/$package-$ARCH
		export ARCH STAGE
		make -s install-$part DESTDIR="$STAGE" PREFIX=/usr BIN="$work/bin-$ARCH" LUNA="$work/bin-$here/luna"
		for format in ${FORMATS:-deb rpm}; do
			$nfpm package -f packaging/"$package".yaml -p "$format" -t "$dist" >"$work"/log || { cat "$work"/log >&2; exit 1; }
			sed -n 's/^created package: //p' "$work"/log
		done
	done
done
