package view

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/clustervision/luna/api"
)

// ClusterTable returns a table with the rows of Luna 1.2. Each network with DHCP has its own line
// in the DHCP rows.
func ClusterTable(c api.Cluster) *Table {
	var nets, starts, ends []string
	for _, d := range c.DHCP {
		nets, starts, ends = append(nets, "["+d.Network+"]"), append(starts, d.Start.String()), append(ends, d.End.String())
	}
	lines := func(l []string) any { return orNil(strings.Join(l, "\n")) }
	fields := map[string]any{
		"debug":      0, // debug level of the daemons of 1.2; agents have their own option
		"nodeprefix": c.NodePrefix, "nodedigits": c.NodeDigits, "user": c.User, "path": c.Path,
		"frontend_address": c.FrontendAddress, "frontend_port": c.FrontendPort, "frontend_https": c.FrontendHTTPS,
		"server_port": c.ServerPort, "tracker_interval": c.TrackerInterval, "tracker_min_interval": c.TrackerMinInterval,
		"tracker_maxpeers": c.TrackerMaxPeers, "torrent_listen_port_min": c.TorrentListenPortMin,
		"torrent_listen_port_max": c.TorrentListenPortMax, "torrent_pidfile": c.TorrentPidfile,
		"lweb_pidfile": c.LwebPidfile, "lweb_num_proc": c.LwebNumProc, "cluster_ips": c.ClusterIPs,
		"named_include_file": c.NamedIncludeFile, "named_zone_dir": c.NamedZoneDir,
		"dhcp_net": lines(nets), "dhcp_range_start": lines(starts), "dhcp_range_end": lines(ends),
	}
	for name, servers := range map[string][]netip.Addr{"dns_forwarders": c.DNSForwarders, "dns_secondaries": c.DNSSecondaries} {
		if len(servers) > 0 {
			fields[name] = strings.Trim(fmt.Sprint(servers), "[]")
		}
	}
	return showTable(nil, withModern("cluster", fields, c), c.Comment)
}

// DHCPTable returns the DHCP ranges and their holders.
func DHCPTable(networks []api.Network) *Table {
	t := &Table{Header: []string{"Network", "Range", "Holder", "Leases"}, plainNames: map[string]string{"Holder": "DHCP server"}}
	for _, n := range networks {
		t.Add(n.Name, n.Range, cmp.Or(n.DHCPHolder, "-"), n.Leases)
	}
	return t
}

// HeadSync is the replication state of a head.
type HeadSync struct {
	Name    string  `json:"name"`
	State   string  `json:"state"`
	Applied uint64  `json:"applied_index"`
	Behind  *uint64 `json:"behind"` // nil if the head does not answer
}

// SyncTable returns how current the inventory of each head is.
func SyncTable(heads []HeadSync) *Table {
	t := &Table{Header: []string{"Name", "State", "Applied", "Behind"}}
	for _, h := range heads {
		var applied, behind any = "-", "-"
		if h.Behind != nil {
			applied, behind = h.Applied, *h.Behind
		}
		t.Add(h.Name, h.State, applied, behind)
	}
	return t
}

// CredentialTable returns the list of credentials.
func CredentialTable(all []api.Credential) *Table {
	t := &Table{Header: []string{"Name", "Role", "Issued", "Expires", "By"}}
	for _, c := range all {
		expires := LocalTime(c.Expires)
		if c.Outdated {
			expires = "not accepted: issue another"
		}
		t.Add(c.Name, c.Role, LocalTime(c.Created), expires, cmp.Or(c.By, "-"))
	}
	return t
}
