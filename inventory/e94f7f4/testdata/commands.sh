#!/bin/sh
# Commands of release e94f7f4 that set every field of every type of object. TREES is an existing directory.
set -eu
refused() { if luna "$@"; then exit 1; fi; }
for tree in compute login play; do
	mkdir -p "$TREES/$tree/boot" "$TREES/$tree/lib/modules/6.1.0"
	for file in boot/vmlinuz-6.1.0 boot/initrd.img-6.1.0 lib/modules/6.1.0/modules.dep; do
		echo "$tree $file" >"$TREES/$tree/$file"
	done
done
luna cluster init --frontend_address 10.30.255.254 --path "$TREES" --user root
luna cluster change --seed_seconds 17
luna cluster change -p n -d 2 --frontend_port 7060 --replicas 1 --server_port 7061 --tracker_interval 11 \
	--tracker_min_interval 6 --tracker_maxpeers 201 --torrent_listen_port_min 7062 --torrent_listen_port_max 7201 \
	--torrent_pidfile /run/t.pid --lweb_pidfile /run/w.pid --lweb_num_proc 3 --cluster_ips 10.30.255.251,10.30.255.252 \
	--named_include_file /etc/zones --named_zone_dir /var/zones --frontend_https y
echo 'a <cluster> & "more"' | luna cluster change -C
luna network add -n cluster -N 10.30.0.0 -P 16 --ns_hostname ns1 --ns_ip 10.30.255.250
luna network add -n ipmi -N 10.41.0.0 -P 16 --ns_hostname ns2
luna network add -n six -N fd00:30:: -P 64 --ns_hostname ns3
refused network add -n ipmi -N 10.50.0.0 -P 16
luna network change ipmi -N 10.31.0.0 -P 20 --ns_ip 10.31.15.250
luna network change cluster --reserve 10.30.0.1,10.30.0.200,10.30.0.201
luna network change cluster --release 10.30.0.201
echo 'www IN A 10.30.9.9' | luna network change cluster --include
echo '9.9 IN PTR www.cluster.' | luna network change cluster --rev_include
echo 'a network' | luna network change cluster -C
luna cluster makedhcp -N cluster -s 10.30.100.1 -e 10.30.100.9
luna cluster makedhcp -N cluster --off
luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.140.255
luna osimage add -n compute -p "$TREES/compute" -o quiet
luna osimage add -n login -p "$TREES/login" -k 6.1.0
luna osimage change compute -o 'quiet console=ttyS0'
luna osimage change compute -d luna,-lvm
luna osimage change compute -m e1000
luna osimage change compute -f /,/var
echo '/scratch/*' | luna osimage change compute -e
echo '/home/*' | luna osimage change login -e
echo 'an osimage' | luna osimage change compute -C
luna bmcsetup add -n base -u operator -p Secret1 -I 4 -N 2 -M 3
luna bmcsetup change base -p Secret2
echo 'a bmcsetup' | luna bmcsetup change base -C
luna group add -n compute -o compute -N cluster -b base --bmcnetwork ipmi
luna group add -n plain -o login -N cluster
luna group change compute -i eth1 --add
luna group change compute -i eth1 --setnet six
luna group change compute -i eth1 --setnet six
luna group change compute -i eth1 --setnet ipmi
luna group change compute -i eth1 --delnet ipmi
echo 'MTU=9000' | luna group change compute -i eth1 -e
luna group change compute --torrent_if eth1 -d six
refused group change compute -i eth9 --delete
for script in prescript partscript postscript comment; do
	echo "echo $script" | luna group change compute "--$script"
done
luna group clone compute -t gpu
luna group change gpu -i eth1 --delete
luna group change gpu -b '' -d ''
luna switch add -n 'sw[1-2]' -N cluster -i 10.30.253.1+ -r Secret3 -w Secret4 -o .1.3.6.1.2.1.17.4.3.1.2
luna switch change 'sw[1-2]' -i 10.30.3.11+
luna switch change sw2 -N ipmi
echo 'a switch' | luna switch change sw1 -C
luna otherdev add -n 'pdu[1-2]' -N cluster -i 10.30.250.1+
luna otherdev change 'pdu[1-2]' -N ipmi -i 10.31.5.1+
luna otherdev change pdu2 -N cluster -i ''
echo 'an otherdev' | luna otherdev change pdu1 -C
luna node add -g compute -n 'n[01-04]' --tag rack1,spare
luna node add -g plain --mac 52:54:00:00:00:05
luna group change compute -i eth1 --rename ib0
luna node change n01 --mac 52:54:00:00:00:01 -s sw1 -p 7
luna node change n02 --mac 52:54:00:00:00:02 -s sw1 -p 8 -l y --setupbmc n --service y --tag gpu --untag spare
luna node change n02 --mac '' -s '' -p ''
luna node change 'n[02-03]' -i BOOTIF 10.30.1.1+
luna node change n03 -i ib0 fd00:30::99
refused node change n03 -i BOOTIF 10.30.1.1
luna network change cluster --release 10.30.1.2 --force
luna node change n04 -g gpu
echo 'a node' | luna node change n01 -C
luna node rename n04 --newname gpu01
luna --dry-run node add -g compute -n never
luna node delete n05
luna apply -y -f - <<END
luna: 1
networks:
  cluster:
    dhcp_range: {start: 10.30.128.1, end: 10.30.141.255}
END
