#!/bin/sh
# pre-mount hook. It runs luna-install, which mounts the root file system at $NEWROOT. luna-install repeats failed
# steps without a limit, so it ends only after a success or a crash.
#
# A mount hook would run too late in an initrd with systemd: systemd would first try to mount a device "luna".
# dracut and systemd accept a root file system that is already mounted.

# Runs luna-install with its output on the console. The kernel parameter luna.ctty= can name a second terminal for the
# output.
luna_install() {
    _ctty=$(getarg luna.ctty=) && _ctty=/dev/${_ctty##*/}
    [ -r /sys/class/tty/console/active ] && read -r _active < /sys/class/tty/console/active
    if [ -c "$_ctty" ] && [ "${_ctty##*/}" != "${_active##* }" ]; then
        # The exit status of a pipe is the status of tee. The file has the status of luna-install.
        {
            /usr/bin/luna-install
            echo $? > /run/luna-install.status
        } < /dev/console 2>&1 | tee "$_ctty" > /dev/console
        read -r _status < /run/luna-install.status
        return "$_status"
    fi
    /usr/bin/luna-install < /dev/console > /dev/console 2>&1
}

luna_mount() {
    export NEWROOT
    # dracut waits for udev only if a module waits for a device. Disks must exist, and interfaces must have their names.
    udevadm settle
    for _driver in $(getargs rd.driver.post | tr , ' '); do
        modprobe "$_driver" && udevadm settle
    done
    # The exit status is checked first, because a killed luna-install can leave a mounted but incomplete root file system.
    # The next luna-install cleans up.
    while :; do
        luna_install
        _status=$?
        if [ $_status -ne 0 ]; then
            _message="luna-install ended with status $_status, which it never should"
        elif ismounted "$NEWROOT"; then
            return 0
        else
            _message="luna-install ended, but mounted nothing at $NEWROOT"
        fi
        warn "$_message. It starts again in 10 seconds."
        if getarg rd.break > /dev/null || getargbool 0 rd.shell || getargbool 0 luna.service; then
            emergency_shell -n luna "$_message. Leave this shell to try again."
        fi
        sleep 10
    done
}

# shellcheck disable=SC2154 # dracut defines root
[ "$root" = luna ] && luna_mount
