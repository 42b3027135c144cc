package conformance

import "strings"

var clusterChecks = []check{
	{"check 1: cluster show fails without a cluster", empty, func(d *shell) {
		d.fails(255, "ERROR:luna.cluster:Object 'general' of type 'cluster' does not exist\n", "luna cluster show")
	}},
	{"check 2: cluster show prints the defaults", bare, func(d *shell) {
		d.prints(show("cluster_ips", "-", "debug", "0", "dhcp_net", "-", "dhcp_range_end", "-", "dhcp_range_start", "-",
			"frontend_address", frontend, "frontend_https", "no", "frontend_port", "7050", "lweb_num_proc", "0",
			"lweb_pidfile", "/run/luna/lweb.pid", "named_include_file", "/etc/named.luna.zones", "named_zone_dir", "/var/named",
			"nodedigits", "3", "nodeprefix", "node", "path", d.path("P"), "server_port", "7051",
			"torrent_listen_port_max", "7200", "torrent_listen_port_min", "7052", "torrent_pidfile", "/run/luna/ltorrent.pid",
			"tracker_interval", "10", "tracker_maxpeers", "200", "tracker_min_interval", "5", "user", "root", "comment", "-"),
			"luna cluster show")
	}},
	{"check 3: a second cluster init is refused", bare, func(d *shell) {
		d.fails(255, "ERROR:luna.cluster:'general' is already created\n", "luna cluster init --frontend_address 10.30.255.254 --path $P --user root")
	}},
	{"check 4: cluster init with a missing path creates nothing", empty, func(d *shell) {
		r := d.run("", "luna cluster init --frontend_address 10.30.255.254 --path /nonexist/dir --user root")
		if r.code == 0 {
			d.Error("cluster init accepted a missing path")
		}
		d.fails(255, "does not exist", "luna cluster show")
	}},
	{"check 5: cluster change refuses a missing user or path", bare, func(d *shell) {
		d.fails(1, "No such user exists", "luna cluster change --user nosuch")
		d.fails(1, "/nonexist", "luna cluster change --path /nonexist")
		d.rows("luna cluster show", "user", "root", "path", d.path("P"))
	}},
	{"check 6: frontend_https changes the URLs to https", 1, func(d *shell) {
		d.fails(2, "frontend_https", "luna cluster change --frontend_https maybe")
		d.ok("luna cluster change --frontend_https yes")
		d.rows("luna cluster show", "frontend_https", "yes")
		d.build()
		d.has("luna node show node001 --script boot", "https://"+frontend)
	}},
	{"check 55: makedhcp refuses an impossible range and keeps the old range", 3, func(d *shell) {
		d.ok("luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.129.254")
		for _, bad := range []string{
			"-N ipmi -s 10.31.0.100 -e 10.31.0.120", // the frontend address is in another network
			"-N cluster -s 10.30.129.1 -e 10.30.128.1",
			"-N cluster -s 10.29.0.1 -e 10.30.128.1",
			"-N cluster -s 10.30.128.1 -e 10.31.0.1",
			"-N cluster -s 10.30.0.2 -e 10.30.0.200", // node002 has the first one
		} {
			if r := d.run("", "luna cluster makedhcp "+bad); r.code != 1 {
				d.Errorf("makedhcp %s: exit code %d, want 1: %s", bad, r.code, r.errs)
			}
			d.rows("luna cluster show", "dhcp_net", "[cluster]", "dhcp_range_start", "10.30.128.1", "dhcp_range_end", "10.30.129.254")
		}
		d.fails(1, "Network range should be specified", "luna cluster makedhcp -N cluster")
		d.fails(1, "Network should be specified", "luna cluster makedhcp -s 10.30.128.1 -e 10.30.128.9")
	}},
	{"check 56: no node gets an address in the DHCP range", 1, func(d *shell) {
		d.ok("luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.129.254")
		d.rows("luna cluster show", "dhcp_net", "[cluster]", "dhcp_range_start", "10.30.128.1", "dhcp_range_end", "10.30.129.254")
		d.fails(1, "10.30.128.5", "luna node change node001 -i BOOTIF 10.30.128.5")
		d.fails(1, "10.30.129.254", "luna network change cluster --reserve 10.30.129.254")
		d.ok("luna network change cluster --reserve 10.30.130.1", "luna network change cluster --reserve 10.30.127.255")
		d.fails(1, "[cluster/general]", "luna network delete cluster")
	}},
	{"check 57: makedhcp can be repeated with and without the range", fixture, func(d *shell) {
		line := "luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.129.254"
		d.fails(1, "Network range should be specified", "luna cluster makedhcp")
		d.ok(line, line, "luna cluster makedhcp", "luna cluster makedhcp --network cluster --start_ip 10.30.128.1 --end_ip 10.30.130.254")
		d.rows("luna cluster show", "dhcp_range_end", "10.30.130.254")
	}},
	{"check 80: cluster delete needs an empty cluster or --force", 1, func(d *shell) {
		d.fails(1, "general is a dependency for the objects:\n", "luna cluster delete")
		d.fails(1, "[network/cluster]\n", "luna cluster delete")
		d.ok("luna node show node001", "luna cluster delete --force")
		d.fails(255, "ERROR:luna.cluster:Object 'general' of type 'cluster' does not exist\n", "luna cluster show")
		d.ok("luna cluster init --frontend_address 10.30.255.254 --path $P --user root")
		for object := range strings.FieldsSeq("network osimage bmcsetup group node switch otherdev") {
			if rows := readTableOrNone(d, d.ok("luna "+object+" list")); len(rows) > 0 {
				d.Errorf("there are still %ss: %q", object, rows)
			}
		}
		d.ok("luna cluster delete") // of nothing but itself
	}},
}
