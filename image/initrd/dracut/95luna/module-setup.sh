#!/bin/bash
# The dracut module that lets an initrd run luna-install. luna installs it in the tree only during the build, together
# with ca.pem, the drivers of the initrd (drivers.selected), the drivers that the image adds
# (drivers.added), and the effective files of modprobe.d.
# dracut defines moddir, initdir, kernel and fw_dir.
# shellcheck disable=SC2154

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
    hostonly='' instmods $(luna_list "$moddir/drivers.selected")
    luna_install_firmware
}

# Installs the firmware that old versions of dracut do not find: compressed files, and names with wildcards.
luna_install_firmware() {
    local _name _dir _file
    [[ -d /lib/firmware ]] || return 0
    find "$initdir/lib/modules/" -type f -name '*.ko*' -exec modinfo -F firmware {} + | sort -u | while read -r _name; do
        for _dir in $fw_dir; do
            # shellcheck disable=SC2086 # the name is a pattern
            for _file in "$_dir"/$_name{,.zst,.xz}; do
                if [[ -f $_file && ! -e $initdir$_file ]]; then
                    inst_multiple "$_file"
                fi
            done
        done
    done
}

# Copies a configuration file of the image. A link to /dev/null becomes an empty file, which hides other files too.
luna_copy() {
    mkdir -p "$initdir${2%/*}" && rm -f "$initdir$2" && cat "$1" > "$initdir$2"
}

# Drivers stay loaded when the operating system starts, so the initrd must load them with the settings of the image.
luna_install_modprobe_config() {
    local _file _word
    for _file in "$moddir"/modprobe.d/*; do
        [[ -f $_file ]] || continue
        luna_copy "$_file" "/etc/modprobe.d/${_file##*/}"
        # The programs of install commands
        grep -E '^\s*install\s' "$_file" | grep -oE '/[[:alnum:]_./+-]+' | while read -r _word; do
            if [[ -f $_word && -x $_word ]]; then
                inst_multiple "$_word"
            fi
        done
    done
}

# An interface keeps its name when the operating system starts, so the initrd must have the rules of the image.
luna_install_interface_names() {
    local _dir _file _name
    local -A _seen
    for _dir in /etc /usr/local/lib /usr/lib /lib; do # in the order of precedence
        for _file in "$_dir"/systemd/network/{*.link,*.link.d/*.conf}; do
            if [[ -e $_file ]]; then
                luna_copy "$_file" "$_file"
            fi
        done
        for _file in "$_dir"/udev/rules.d/*.rules; do
            _name=${_file##*/}
            [[ -e $_file && ! ${_seen[$_name]} ]] || continue
            _seen[$_name]=1
            # A file in /etc can also hide rules that name interfaces.
            if luna_names_interfaces {/etc,/usr/local/lib,/usr/lib,/lib}/udev/rules.d/"$_name"; then
                [[ -f $_file ]] && inst_rules "$_file" # with the programs of the rules
                luna_copy "$_file" "/etc/udev/rules.d/$_name"
            fi
        done
    done
}

# Succeeds if one of the files has udev rules that name network interfaces.
luna_names_interfaces() {
    grep -qsE '^[^#]*(\bnet_id\b|\bnet_setup_link\b|ID_NET_NAME)' "$@" && return 0
    grep -qsE '^([^#]*[ ,])?NAME *:?= *"[^/"]*"' "$@" # rules for other devices set paths
}

# Lets the partitioning tools of the initrd wait for udev.
luna_install_partition_wrappers() {
    local _file
    for _file in "$initdir"{/usr,}/{sbin,bin}/{parted,partprobe,fdisk,sfdisk,sgdisk}; do
        if [[ -x $_file ]]; then
            inst_simple "$moddir/luna-partition.sh" "/usr/local/sbin/${_file##*/}" || return 1
        fi
    done
}

# called by dracut
install() {
    local _d
    # Authorities for requests to the heads over TLS: the cluster's authority, and the authorities of the image.
    inst_simple "$moddir/ca.pem" /etc/luna/ca.pem || return 1
    inst_multiple -o /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/certs/ca-certificates.crt
    inst_hook cmdline 99 "$moddir/luna-parse.sh" || return 1
    inst_hook pre-mount 99 "$moddir/luna-premount.sh" || return 1
    # shellcheck disable=SC2046
    inst_multiple -o $(luna_list "$moddir/commands")
    luna_install_partition_wrappers || return 1
    inst_multiple -o /etc/mke2fs.conf
    # luna-install recognizes an initrd by this file. Without systemd, new versions of dracut create only the target.
    ln -sfn ../usr/lib/initrd-release "$initdir/etc/initrd-release" || return 1

    luna_install_modprobe_config
    luna_install_interface_names

    # luna warns about drivers that the kernel does not have.
    for _d in $(luna_list "$moddir/drivers.added"); do
        if [[ $_d == =* ]]; then
            [[ -d /lib/modules/$kernel/kernel/${_d#=} ]]
        else
            modprobe -qn -S "$kernel" "${_d%.ko*}"
        fi || echo "$_d"
    done > /.luna/missing
}
