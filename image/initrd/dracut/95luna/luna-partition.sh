#!/bin/sh
# Stands before a partitioning tool in the PATH, with the name of the tool. When the tool closes the disk, udev reads the
# partition table again, and the partitions are missing for a moment. So the next command of a script must wait for udev.
for _dir in /usr/sbin /usr/bin /sbin /bin; do
    [ -x "$_dir/${0##*/}" ] && break
done
"$_dir/${0##*/}" "$@"
_status=$?
# udev cannot finish while the script has a lock on the disk.
udevadm settle --timeout=10 > /dev/null 2>&1
exit $_status
