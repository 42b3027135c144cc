#!/bin/bash
# Build a Containerfile, import the image on a temporary head, and run luna osimage test. `make rocky-test` runs this script.
#
#	containerfile.sh FILE
set -euo pipefail

file=${1:?usage: containerfile.sh FILE}
bin=$(realpath "$(dirname "$0")/../bin")
work=$(mktemp -d /var/tmp/luna-containerfile.XXXXXX)
agent=

finish() {
	local status=$?
	if [ -n "$agent" ]; then
		kill "$agent" || true
		wait
		[ $status = 0 ] || tail -n 200 "$work/agent.log" "$work"/data/tests/* || true
	fi
	rm -rf --one-file-system "$work"
}
trap finish EXIT

# luna cluster init writes a credential to the home directory.
luna() { HOME=$work "$bin/luna" --server "unix://$work/socket" "$@"; }

buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs \
	build --isolation chroot -t "oci-archive:$work/image.tar" -f "$file" "$(dirname "$file")"

# The head has its own network, and does not read the configuration of this machine.
touch "$work/agent.yaml"
unshare --net sh -ec 'ip link set lo up; ip link add eth0 up type bridge; ip address add 10.30.255.254/16 dev eth0; exec "$@"' sh \
	"$bin/luna" agent --config "$work/agent.yaml" --name h1 --bind 10.30.255.254 --data-dir "$work/data" --socket "$work/socket" \
	--installer "$bin/luna-install" &>"$work/agent.log" &
agent=$!
until [ -S "$work/socket" ]; do
	kill -0 "$agent"
	sleep 0.2
done

luna cluster init --frontend_address 10.30.255.254
luna osimage import compute "$work/image.tar" --path "$work/tree"
luna osimage test compute
