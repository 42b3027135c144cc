#!/bin/sh
# Build the files of a release in DIRECTORY/TAG: packages, source, Ansible collection and SHA256SUMS. `make release` runs
# this script. The tag may be created later. The script publishes nothing.
#
#	release.sh TAG DIRECTORY
set -eu
cd "$(dirname "$0")"/..

refuse() {
	echo "release: $1" >&2
	exit 1
}

tag=$1 out=${2:?usage: release.sh TAG DIRECTORY}/$1
number=$(packaging/describe.sh number)
[ "$tag" = "luna-$number" ] || refuse "the tag '$tag' does not match the version $number: use TAG=luna-$number"
[ -e .git ] || refuse "this directory has no .git: use a clone"
changes=$(git status --porcelain)
[ -z "$changes" ] || refuse "the tree has uncommitted files: see git status"
if tagged=$(git rev-parse --quiet --verify "refs/tags/$tag^{commit}"); then
	[ "$tagged" = "$(git rev-parse HEAD)" ] || refuse "$tag names another commit: check out the tag, or raise the version"
fi
[ ! -e "$out" ] || refuse "$out exists: remove the directory"
command -v ansible-galaxy >/dev/null || refuse "ansible-galaxy is missing: install ansible-core"

ARCHES='' FORMATS='' packaging/build.sh "$(packaging/describe.sh version)" "$out"
git archive --prefix "$tag/" -o "$out/$tag.tar.gz" HEAD
LC_ALL=C.UTF-8 ansible-galaxy collection build --output-path "$out" ansible
cd "$out"
sha256sum -- *.deb *.rpm *.tar.gz >SHA256SUMS
echo "$out/SHA256SUMS"
