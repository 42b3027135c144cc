#!/bin/bash
# The installation of node001.cluster as a script, for people to read. luna-install does not run this
# script. It follows the install plan, and also retries, verifies, reports and uploads to other nodes.
#
# MASKED: values that only the installer of the node may read are replaced by "masked".

export LUNA_NODE='node001'
export LUNA_GROUP='compute'
export LUNA_OSIMAGE='compute'
export LUNA_VERSION='0123456789abcdef'
heads=(10.30.0.251:7050 10.30.0.253:7050 10.30.0.252:7050)

# --- install.prescript


# --- install.partscript
mount -t tmpfs tmpfs /sysroot


# --- install.download, install.unpack
# 1000 bytes, 5000 unpacked, from the swarm, or from the heads if no peer sends data
artifact=masked
for head in "${heads[@]}"; do
    curl -fsS "http://$head/artifacts/$artifact" | tar --zstd --xattrs --xattrs-include='*' --acls --numeric-owner -xpf - -C /sysroot && break
done

# --- install.setnet
echo 'node001.cluster' >/sysroot/etc/hostname
# BOOTIF, the NIC with 52:54:00:00:00:01: 10.30.0.1/16 via 10.30.255.254, in cluster
# ib0: 10.31.0.1/16, in ipmi
#   MTU=2044
#   CONNECTED_MODE=yes

# machine-id and SSH host keys of the node, unless the osimage keeps its own; /etc/fstab, if the root is on a disk

# --- install.postscript
echo 'root:secret' | chpasswd -R /sysroot


# --- install.success, then start the system
