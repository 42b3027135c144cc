#!/bin/bash
# The dracut module that adds luna-install to an initrd. luna installs it in the tree only during the build, together
# with luna-install, ca.pem, and the drivers that the image adds (drivers.added).

# called by dracut; 255: the module is used only on request
check() {
    return 255
}

# called by dracut
depends() {
    echo base udev-rules fs-lib
}

# The entries of a list: words, without comments.
luna_list() {
    sed -e 's/#.*//' "$@"
}

# called by dracut
installkernel() {
    # The initrd must boot on any machine. instmods ignores drivers that this kernel does not have.
    # shellcheck disable=SC2046
    hostonly='' instmods $(luna_list "$moddir/drivers" "$moddir/drivers.added")
}

# called by dracut
install() {
    local _m _d
    inst_simple "$moddir/luna-install" /usr/bin/luna-install || return 1
    # Authorities for requests to the heads over TLS: the cluster's authority, and the authorities of the image.
    inst_simple "$moddir/ca.pem" /etc/luna/ca.pem || return 1
    inst_multiple -o /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/certs/ca-certificates.crt
    inst_hook cmdline 99 "$moddir/luna-parse.sh" || return 1
    inst_hook pre-mount 99 "$moddir/luna-premount.sh" || return 1
    # shellcheck disable=SC2046
    inst_multiple -o $(luna_list "$moddir/commands")
    inst_multiple -o /etc/mke2fs.conf
    # luna-install recognizes an initrd by this file. Without systemd, new versions of dracut create only the target.
    ln -sfn ../usr/lib/initrd-release "$initdir/etc/initrd-release" || return 1

    # Network interfaces must have the same names as in the operating system.
    inst_multiple -o {/usr,}/lib/systemd/network/{73-usb-net-by-mac,99-default}.link
    for _m in /etc/systemd/network/*.link; do
        [[ -e $_m ]] && inst_simple "$_m"
    done
    inst_rules 60-net.rules 70-persistent-net.rules 71-prefixdevname.rules

    # luna warns about drivers that the kernel does not have.
    for _d in $(luna_list "$moddir/drivers.added"); do
        if [[ $_d == =* ]]; then
            [[ -d /lib/modules/$kernel/kernel/${_d#=} ]]
        else
            modprobe -qn -S "$kernel" "${_d%.ko*}"
        fi || echo "$_d"
    done > /.luna/missing
}
