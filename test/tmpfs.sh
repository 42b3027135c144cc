#!/bin/bash
# Run a command with its temporary files in memory, if the machine has enough of it.
#
#	tmpfs.sh COMMAND...
#
# The heads of the lab copy and pack images all the time. On a disk, the tests of the manual alone write 11 GB.
set -u
needed_kb=$((12 << 20)) # for two suites at a time, with their machines
available_kb=$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)
((EUID == 0 && available_kb >= needed_kb)) || exec "$@"

dir=$(mktemp -d -t XXXX) || exit # a short name, because the path of a socket is limited
trap 'umount --quiet --lazy "$dir"; rmdir "$dir"' EXIT
mount -t tmpfs -o mode=1777 luna-tests "$dir" || exit
# Images have extended attributes, which a tmpfs keeps only since Linux 6.6.
if setfattr -n user.test "$dir" 2>/dev/null; then export TMPDIR=$dir; fi
"$@"
