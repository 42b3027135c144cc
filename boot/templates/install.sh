#!/bin/bash
# The installation of {{.Hostname}} as a script, for people to read. luna-install does not run this
# script. It follows the install plan, and also retries, verifies, reports and uploads to other nodes.
{{- if .Masked}}
#
# MASKED: values that only the installer of the node may read are replaced by "{{.Mask}}".
{{- end}}

export LUNA_NODE={{quote .Node}}
export LUNA_GROUP={{quote .Group}}
export LUNA_OSIMAGE={{quote .OSImage}}
export LUNA_VERSION={{quote .ImageVersion}}
heads=({{range $i, $h := .Heads}}{{if $i}} {{end}}{{$h}}{{end}})

# --- install.prescript
{{.PreScript}}
{{- with .BMC}}

# --- install.setupbmc
modprobe -a ipmi_devintf ipmi_si ipmi_msghandler
{{- if .VLANArgument}}
ipmitool lan set {{.NetChannel}} vlan id {{.VLANArgument}}
{{- end}}
{{- if .Address.IsValid}}
ipmitool lan set {{.NetChannel}} ipsrc static
ipmitool lan set {{.NetChannel}} ipaddr {{.Address.Addr}}
ipmitool lan set {{.NetChannel}} netmask {{netmask .Address}}
{{- if .Gateway.IsValid}}
ipmitool lan set {{.NetChannel}} defgw ipaddr {{.Gateway}}
{{- end}}
{{- end}}
ipmitool user set name {{.UserID}} {{quote .User}}
ipmitool user set password {{.UserID}} {{quote .Password}}
ipmitool channel setaccess {{.MgmtChannel}} {{.UserID}} link=on ipmi=on callin=on privilege=4
ipmitool user enable {{.UserID}}
ipmitool mc reset cold
{{- end}}

# --- install.partscript
{{- if ne .RootType "disk"}}
{{.PartScript}}
{{- end}}
{{- with .Disks}}
# luna-install checks, partitions and mounts the declared disks:{{range .Sets}}{{range .Volumes}} {{or .Mount .FileSystem}}{{end}}{{end}}
{{- end}}

# --- install.download, install.unpack
# {{.Root.Size}} bytes, {{.Root.UnpackedSize}} unpacked, from the swarm, or from the heads if no peer sends data
{{- with .CompressedRoot}}
# root=compressed: luna-install downloads the same files as a squashfs of {{.Size}} bytes instead, and mounts an overlay on /sysroot
{{- end}}
artifact={{.Root.SHA256}}
for head in "${heads[@]}"; do
    curl -fsS "{{if .HTTPS}}https{{else}}http{{end}}://$head/artifacts/$artifact" | tar --zstd --xattrs --xattrs-include='*' --acls --numeric-owner -xpf - -C /sysroot && break
done

# --- install.setnet
echo {{quote .Hostname}} >/sysroot/etc/hostname
{{- range .Interfaces}}{{$type := .Type}}
# {{.Name}}{{with .MAC}}, the NIC with {{.}}{{end}}{{with .Members}}, a {{$type}} of{{range .}} {{.}}{{end}}{{end}}{{with .Parent}}, on {{.}}{{end}}:{{range .Addresses}} {{.}}{{else}} no address{{end}}{{if .Gateway.IsValid}} via {{.Gateway}}{{end}}{{with .Search}}, in {{index . 0}}{{end}}
{{- with .Params}}
{{comment .}}
{{- end}}
{{- end}}

# machine-id and SSH host keys of the node, unless the osimage keeps its own; /etc/fstab, if the root is on a disk

# --- install.postscript
{{- if not (and (eq .RootType "disk") .DefaultPostScript)}}
{{.PostScript}}
{{- end}}
{{- if eq .RootType "disk"}}
# luna-install installs GRUB
{{- end}}

# --- install.success, then start the system
