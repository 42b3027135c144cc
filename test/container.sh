#!/bin/bash
# Run make in a Debian container. The Makefile does so on other systems, and if CONTAINER is set.
#
#	container.sh ENGINE TARGET...    ENGINE is podman, docker, or auto for the one that is installed
#
# CONTAINER_BASE names another image of Debian 12 or 13, and CONTAINER_OPTIONS has further options for `podman run`.
# The container keeps packages away from this machine. It is no protection, because the lab needs all privileges of root.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
	echo "container: $1" >&2
	exit 1
}

engine=${1:?usage: container.sh ENGINE TARGET...}
shift
base=${CONTAINER_BASE:-docker.io/library/debian:13}
cache=$(realpath -m "${LUNA_LAB_CACHE:-/var/cache/luna-lab}")
: "${GO:=go}"

case $engine in
auto) engine=$(command -v podman || command -v docker) || fail "make $* needs Debian 12 or 13, or a container with Debian: install Podman or Docker" ;;
podman | docker) command -v "$engine" >/dev/null || fail "$engine is not installed: install it, or on Debian 12 and 13 leave out CONTAINER to install the packages on this machine" ;;
*) fail "CONTAINER is '$engine': use podman or docker" ;;
esac
[ "$(id -u)" = 0 ] || fail "the lab creates namespaces and mounts file systems: run make $* as root"
command -v "$GO" >/dev/null || fail "the container uses the Go of this machine, but $GO is not in PATH: install Go"

# The Go of a distribution can be too old, and can have links to other directories. So the container gets a copy of the Go that go.mod selects.
export GOTOOLCHAIN=${GOTOOLCHAIN:-auto}
goroot=$cache/$($GO env GOVERSION | cut -d ' ' -f 1)
if [ ! -d "$goroot" ]; then
	mkdir -p "$cache"
	cp -RLT "$($GO env GOROOT)" "$goroot.incomplete"
	mv -T "$goroot.incomplete" "$goroot"
fi

# The Node.js of Debian is too old, so this machine installs the type checker for the targets that lint.
for target; do
	case $target in check | lint | suites) test/typescript/tsc.sh --version >/dev/null ;; esac
done

# Podman lowers its own limit to pid_max.
processes=$(ulimit -Hu | sed /unlimited/d | sort -n - /proc/sys/kernel/pid_max | sed -n 1p)
options=(
	--privileged --workdir "$PWD"
	--network host                    # for downloads; the lab has its own networks
	--volume /dev:/dev                # new loop devices appear only there
	--volume /tmp --volume /var/tmp   # the root is an overlay, which cannot hold the upper layer of another overlay
	--ulimit "nofile=$(ulimit -Hn)"   # the defaults can exceed the limits of this machine
	--ulimit "nproc=$processes"
	--pids-limit -1 --env LUNA_IN_CONTAINER=1
)
if [[ $engine == *podman && -d /sys/fs/cgroup/unified ]]; then
	command -v runc >/dev/null || fail "this machine has both versions of control groups, which Podman supports only with runc: install runc"
	options+=(--runtime runc)
fi
read -ra further <<<"${CONTAINER_OPTIONS:-}"
options+=("${further[@]}")

# share gives the container a directory at the same path, so that paths in messages are valid on this machine.
share() {
	mkdir -p "$1"
	options+=(--volume "$1:$1")
}
share "$PWD"
[ ! -f .git ] || share "$(realpath "$(git rev-parse --git-common-dir)")" # of a worktree

# The packages stay in an image, until their list or the base changes.
case $* in
demo | test | lint | docs | soak) packages=$* ;;
test-changed) packages="test" ;;
*) packages=suites ;;
esac
if ! "$engine" image inspect "$base" &>/dev/null; then
	"$engine" pull "$base" || fail "cannot get the image $base: name a local image of Debian 13 in CONTAINER_BASE (see CONTRIBUTING.md)"
fi
tag=$("$engine" image inspect --format '{{.Id}}' "$base" | cat - test/lab/deps.sh | sha256sum)
image=localhost/luna-lab:$packages-${tag:0:12}
if ! "$engine" image inspect "$image" &>/dev/null; then
	echo "container: building $image from $base, once for all later runs" >&2
	builder=luna-lab-$$
	trap '"$engine" rm --force --volumes "$builder" >/dev/null' EXIT
	# No service of a package may start, because the container has the network of this machine.
	"$engine" run --name "$builder" "${options[@]}" "$base" sh -ec "
		trap 'exit 130' INT TERM
		printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
		chmod +x /usr/sbin/policy-rc.d
		test/lab/deps.sh --$packages
		apt-get clean
		git config --system safe.directory '*'"
	"$engine" commit "$builder" "$image" >/dev/null
fi

share "$cache"
share "$($GO env GOCACHE)"
share "$($GO env GOMODCACHE)"
options+=(--env "LUNA_LAB_CACHE=$cache" --env "XDG_CACHE_HOME=$cache/container" --env LANG=C.UTF-8)
options+=(--env "PATH=$goroot/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin" --env GOTOOLCHAIN=local)
for name in GOCACHE GOMODCACHE GOFLAGS GOPROXY GOSUMDB GONOSUMDB; do
	options+=(--env "$name=$($GO env "$name")")
done
# MAKEFLAGS has the variables from the command line of make.
for name in $(compgen -e | grep -E '^(MAKEFLAGS|RAPID_.*|LUNA_.*)$' | grep -vx LUNA_LAB_CACHE); do
	options+=(--env "$name")
done
# A site's proxy can have its own certificate authority.
for bundle in "${SSL_CERT_FILE:-}" /etc/ssl/certs/ca-certificates.crt /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/ssl/ca-bundle.pem; do
	if [ -f "$bundle" ]; then
		options+=(--volume "$bundle:/etc/ssl/host.pem:ro" --env SSL_CERT_FILE=/etc/ssl/host.pem)
		break
	fi
done

# The lab measures CPU time with version 2 of control groups. If this machine uses version 1, the engine mounts only that.
start='
if ! grep -qw cgroup2 /proc/mounts; then
	mkdir -p /sys/fs/cgroup/unified
	mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified
fi
exec make --no-print-directory CONTAINER= GO=go "$@"'

echo "container: running make $* in $image" >&2
# tini passes Ctrl-C to all processes, and removes orphaned processes.
"$engine" run --rm "${options[@]}" "$image" tini -g -- sh -ec "$start" sh "$@"
