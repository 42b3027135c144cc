#!/bin/sh
# This script made the samples in this directory, with the programs of the release in PATH: unshare -n sh make.sh
# The samples never change. Their keys protect nothing.
set -eu
work=/tmp/luna-release-sample
export HOME=$work LUNA_SOCKET=$work/socket
mkdir $work
mkdir -p $work/tree/boot $work/tree/lib/modules/6.1.0
for file in boot/vmlinuz-6.1.0 boot/initrd.img-6.1.0 lib/modules/6.1.0/modules.dep; do
	echo "$file" >"$work/tree/$file"
done
cp -a $work/tree $work/tree2
ip link set lo up
ip link add eth0 type veth peer eth1
ip address add 10.30.255.254/16 dev eth0
ip link set eth0 up
ip link set eth1 up
start() {
	luna agent --name h1 --bind 10.30.255.254 --data-dir $work/data 2>$work/log &
	agent=$!
	until [ -S $LUNA_SOCKET ]; do sleep 0.1; done
}
stop() { kill $agent && wait $agent; }
start
trap 'stop; rm -r $work' EXIT
luna cluster init --frontend_address 10.30.255.254 --path $work
luna cluster change dns_forwarders=10.30.255.1 'comment=a <cluster> & "more"'
luna network add cluster -N 10.30.0.0/16 ns_hostname=ns gateway=10.30.255.1 mtu=1500 reservedips=10.30.0.2
luna network add ipmi -N 10.31.0.0/16 ns_hostname=ns
luna network add six -N fd00:30::/64 ns_hostname=ns
luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.140.255
luna osimage add compute -p $work/tree kernopts=console=ttyS0
luna osimage pack compute --copy_boot
luna bmcsetup add base password=bmc-secret
luna switch add sw1 -N cluster -i 10.30.253.1 read=snmp-secret snmp_user=u snmp_auth=auth-secret snmp_priv=priv-secret
luna otherdev add pdu1 -N ipmi -i 10.31.9.1 mac=02:00:00:00:09:01
luna group add compute -o compute -N cluster -b base
luna group set compute BMC=ipmi eno2= bond0.members=BOOTIF,eno2 bond0.options=mode=802.3ad bond0.100=six 'prescript=echo é'
luna node add 'n[1-3],deleted' -g compute
luna cluster set vars.site=lab
luna network set cluster ntp_servers=10.30.255.1 zone=yes
luna bmcsetup set base initial_user=ADMIN initial_password=factory-secret keep_ipmi=yes
luna switch set sw1 snmp_auth_type=sha256 snmp_priv_type=aes256 snmp_context=vlan-1
luna osimage add unpacked -p $work/tree2
luna group add storage -o unpacked -N cluster
luna group set storage root=disk secureboot=grub kernopts=nosmt vars.cpus=64 'disks=- partitions: [{mount: /, size: 5G}, {mount: /data, keep: true}]'
luna node add 's[1-2]' -g storage
luna account add carol uid=3001 'password=!'
echo '{{.Node}}' >$work/text
luna file add /etc/motd $work/text --group compute --template
# Each remaining setting gets a value.
luna cluster set frontend_https=yes lweb_num_proc=4 cluster_ips=10.30.255.254,10.30.255.253 replace_mac=yes dns_secondaries=10.30.255.2
luna network add edge -N 10.32.0.0/16 gateway=10.32.0.254 dhcp=yes nameservers=10.30.255.1 search=example.org relays=10.30.255.3 comment=edge \
	'include=www CNAME n1.cluster.' 'rev_include=9.9 PTR www.edge.'
luna osimage set unpacked keep_identity=yes source=docker://registry.example.org/os:1 digest=sha256:0123 withdrawn=0123456789abcdef comment=unpacked
luna bmcsetup add blades 'console_command=console {system}' console_port=2200 comment=blades
luna switch set sw1 rw=write-secret comment=switch
luna otherdev set pdu1 comment=pdu
luna group add blades -o compute -N cluster -b blades
luna group set blades BMC=ipmi eno3= storage.type=vlan storage.parent=eno3 storage.vlan=7 storage=edge storage.mtu=1400 \
	storage.routes=10.50.0.0/16=10.32.0.254 storage.params=A=b torrent_if=BOOTIF comment=blades 'postscript=echo done' 'partscript=mount -t tmpfs tmpfs /sysroot'
luna node add 'b[1-2]' -g blades
luna node set b1 bmc_system=1 bmc_user=ADMIN bmc_password=label-secret service=yes comment=blade
luna node set b2 bmc_system=2 bmc_of=b1
luna account add staff gid=4000
luna account add david uid=3002 group=staff fullname=Dave home=/users/dave shell=/bin/sh expires=2099-01-31 aging=20000:0:99999:7: comment=user
luna account set staff members=david
luna file add /etc/dave $work/text
luna file set /etc/dave owner=david:staff mode=0640 comment=file
luna file add /etc/localtime --link /usr/share/zoneinfo/UTC
for file in initrd.gz answers; do
	echo "$file" >"$work/$file"
done
# Only the headers of an EFI program and of a kernel.
printf 'MZ%58s@\0\0\0PE\0\0d\206%86s\n\0' '' '' >$work/tool.efi
printf '%514sHdrS' '' >$work/linux
luna netboot add installer efi=$work/tool.efi kernel=$work/linux initrd=$work/initrd.gz kernopts=console=ttyS0 after=disk comment=installer
luna group set blades BMC.vlan=31
luna node set b1 bmc_vlan=32
# A restore writes a snapshot. The later changes are only in the Raft log.
luna cluster backup $work/backup
stop
rm -r $work/data/raft $work/data/identity.json
start
luna cluster restore $work/backup
luna osimage sync compute
# The second version names the first one as its origin.
echo changed >$work/tree/changed
luna osimage pack compute --copy_boot
version=$(luna osimage show compute -o json | sed -n 's/.*"torrent": "\(.*\)".*/\1/p')
luna group set blades "version=$version" console=yes
luna account rename david dave
luna account set dave 'ssh_keys+=ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g dave'
luna node set b1 'kernopts+=console=tty0 console=ttyS1'
luna node set n1 mac=02:00:00:00:00:01 bmc_mac=02:00:00:00:01:01 switch=sw1 port=Ethernet1/1 tags=gpu,rack1 localboot=yes
if luna node set n2 BOOTIF=10.30.0.2; then exit 1; fi # the Raft log also has refused commands
luna file add /etc/secret.key $work/text --secret --reload true
luna node set n3 kernopts=quiet vars.rack=1 "version=$version"
luna node reinstall s1 --erase-kept=/data
luna node adopt s2
printf '#!ipxe\nimgfetch answers\n' >$work/script
luna netboot add tools script=@$work/script files=$work/answers after=osimage
luna group set blades netboot=tools
luna node set b2 netboot=tools
luna node netboot n2 installer
luna node set n1 other_macs=02:00:00:00:02:01
luna osimage set compute staged=yes
echo draft >$work/tree/changed
luna osimage build compute --copy-boot --comment 'a promoted build'
luna osimage promote compute
echo later >$work/tree/changed
luna osimage build compute --copy-boot --comment 'a draft'
luna node set n3 'maintenance=ticket 4711'
luna node delete deleted
luna export --secrets >export.yaml
luna cluster backup backup
trap 'rm -r $work' EXIT
stop
tar -C $work/data -caf data.tar.zst .
