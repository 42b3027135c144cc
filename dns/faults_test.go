package dns

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	miekg "github.com/miekg/dns"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/inventory"
)

// changed returns the inventory with the objects.
func changed(inv *inventory.Inventory, objects ...any) *inventory.Inventory {
	tx := inv.Begin()
	for _, o := range objects {
		tx.Put(o)
	}
	return tx.Commit(inv.Index + 1)
}

func withNetwork(inv *inventory.Inventory, name string, change func(*inventory.Network)) *inventory.Inventory {
	old, _ := inv.Network(name)
	n := *old
	change(&n)
	return changed(inv, &n)
}

func textsOf(notices []Notice) (all []string) {
	for _, n := range notices {
		all = append(all, n.Text)
	}
	slices.Sort(all)
	return all
}

func TestFaults(t *testing.T) {
	node := func(name string) *inventory.Node {
		return &inventory.Node{ID: 99, Name: name, Group: 40, Interfaces: addresses{1: {V4: ip("10.30.0.99")}}}
	}
	first, _ := site().Node("node001")
	for name, test := range map[string]struct {
		inv  *inventory.Inventory
		want string
	}{
		"none":            {site(), ""},
		"renamed target":  {changed(site(), inventory.Renamed(first, "login")), "line 3 of the include of network 'cluster': 'www.cluster.' leads to 'node001.cluster.', which does not exist"},
		"node as alias":   {changed(site(), node("WWW")), "'www.cluster.' is an alias (CNAME) and has other records too"},
		"node as line":    {changed(site(), node("gpu2")), "gpu2.cluster. has A records of interface 'BOOTIF' of node 'gpu2' and of line 6"},
		"node as device":  {changed(site(), node("pdu_1")), "of node 'pdu_1' and of otherdev 'pdu_1'"},
		"with the domain": {changed(site(), node("node002.cluster")), "of node 'node002' and of interface 'BOOTIF' of node 'node002.cluster'"},
		"renamed network": {withNetwork(site(), "cluster", func(n *inventory.Network) { n.Name = "hpc" }), "leads to 'mail.cluster.', which is in no network: write mail.hpc."},
	} {
		got := textsOf(Faults(test.inv))
		if test.want == "" && got != nil || test.want != "" && (len(got) != 1 || !strings.Contains(got[0], test.want)) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		n, _ := test.inv.NodeByID(99)
		around := slices.DeleteFunc([]*inventory.Node{n}, func(n *inventory.Node) bool { return n == nil })
		if diff := cmp.Diff(got, textsOf(FaultsAround(test.inv, around))); diff != "" {
			t.Errorf("%s (-all +around the node):\n%s", name, diff)
		}
	}
}

// Faults reads only a part of the hosts, and must find the same as a look at the complete zones.
func TestFaultsOfAnyInventory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		inv := anyInventory(t)
		for step := range 3 {
			tx := inv.Begin()
			anyChange(t, tx, inventory.ID(1000+step))
			inv = tx.Commit(inv.Index + 1)
		}
		owners, names := map[netip.Addr]bool{}, map[string]bool{}
		for n := range inv.Nodes() {
			if names[strings.ToLower(n.Name)] {
				return // the state machine refuses names that differ only in case
			}
			names[strings.ToLower(n.Name)] = true
		}
		for _, hosts := range hostsOf(inv) {
			for _, h := range hosts {
				if o, ok := inv.Owner(h.addr); !h.spare && (owners[h.addr] || !ok || o.ID == 0) {
					return // anyChange does not keep the table of owners
				}
				owners[h.addr] = owners[h.addr] || !h.spare
			}
		}
		b := &builder{skipsDefaults: true}
		zones, _ := b.build(inv, hostsOf(inv), slices.Collect(inv.Heads()))
		if diff := cmp.Diff(textsOf(append(b.notices, b.missingTargets(zones)...)), textsOf(Faults(inv))); diff != "" {
			t.Errorf("-complete +found:\n%s", diff)
		}
	})
}

func TestHostNameResolves(t *testing.T) {
	fast, _ := interfaces().Group("fast")
	inSite := *fast
	inSite.Domain = 12
	domain := &inventory.Network{ID: 12, Name: "site", Prefix: prefix("10.32.0.0/24"), NSIP: ip("10.32.0.254")}
	aliased := withNetwork(interfaces(), "cluster", func(n *inventory.Network) { n.Include = new("fast1 CNAME fast1-bmc") })
	for _, test := range []struct {
		inv        *inventory.Inventory
		name, want string
	}{
		{interfaces(), "fast1.cluster.", "fast1.cluster. 10.30.0.2"},
		{interfaces(), "odd1.cluster.", "odd1.cluster. 10.30.0.4"}, // without BOOTIF, and not the BMC
		{changed(interfaces(), domain, &inSite), "fast1.site.", "fast1.site. 10.30.0.2"},
		{aliased, "fast1.cluster.", "fast1-bmc.cluster. 10.30.0.1; fast1.cluster. fast1-bmc.cluster."},
	} {
		s, _ := newServer(test.inv, inventory.ClusterSettings{})
		if got := texts(s.answerTo("10.30.0.1", query(test.name, miekg.TypeA)).Answer); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
		// The sample has the interfaces Eth0 and eth0, whose names are the same in DNS.
		if faults := Faults(test.inv); len(faults) != 1 || !strings.HasPrefix(faults[0].Text, "odd1-eth0.cluster. has A records") {
			t.Errorf("%s: faults: %v", test.name, faults)
		}
	}
}

func TestZoneFilesHaveTheHeads(t *testing.T) {
	zones, _ := Zones(changed(site(), &inventory.Head{ID: 1, Name: "h2", Address: ip("10.30.255.253")}))
	if got := texts(ask(zones, "h2.cluster.", miekg.TypeA)); got != "h2.cluster. 10.30.255.253" || !leadsBack(zones, ip("10.30.255.253")) {
		t.Errorf("got %q", got)
	}
}

// forwardingServer returns a server with one forwarder, which answers each name with 192.0.2.1 after the delay.
func forwardingServer(t *testing.T, inv *inventory.Inventory, delay time.Duration) *Server {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	site := &miekg.Server{PacketConn: conn, NotifyStartedFunc: func() { close(started) }, Handler: miekg.HandlerFunc(func(w miekg.ResponseWriter, q *miekg.Msg) {
		time.Sleep(delay)
		m := new(miekg.Msg).SetReply(q)
		m.Answer = []miekg.RR{address(q.Question[0].Name, ip("192.0.2.1"))}
		_ = w.WriteMsg(m)
	})}
	go func() { _ = site.ActivateAndServe() }() // until the cleanup
	<-started
	t.Cleanup(func() { _ = site.Shutdown() })
	s, _ := newServer(inv, inventory.ClusterSettings{DNSForwarders: []netip.Addr{ip("127.0.0.1"), ip("127.0.0.5")}}) // the second port is closed
	s.forward.port = conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	return s
}

func TestSlowForwarder(t *testing.T) {
	s := forwardingServer(t, site(), 1200*time.Millisecond)
	var clients sync.WaitGroup
	for range 128 {
		clients.Go(func() {
			if m := s.answerTo("10.30.0.1", query("www.example.org.", miekg.TypeA)); texts(m.Answer) != "www.example.org. 192.0.2.1" {
				t.Errorf("got %s", miekg.RcodeToString[m.Rcode])
			}
		})
	}
	clients.Wait()
}

func TestNetworkWithoutZone(t *testing.T) {
	inv := withNetwork(site(), "ipmi", func(n *inventory.Network) { n.Name, n.Zone = "example.org", new(false) })
	s := forwardingServer(t, inv, 0)
	for _, test := range []struct {
		name   string
		rrtype uint16
		want   string
	}{
		{"ldap.example.org.", miekg.TypeA, "192.0.2.1"},
		{"master.example.org.", miekg.TypeA, "192.0.2.1"},
		{"example.org.", miekg.TypeA, "192.0.2.1"},
		{"example.org.", miekg.TypeSOA, "192.0.2.1"},
		{"77.0.31.10.in-addr.arpa.", miekg.TypePTR, "192.0.2.1"},
		{"node001.example.org.", miekg.TypeSSHFP, "192.0.2.1"},
		{"node001.example.org.", miekg.TypeA, "10.31.0.1"},
		{"node001.example.org.", miekg.TypeAAAA, ""},
		{"1.0.31.10.in-addr.arpa.", miekg.TypePTR, "node001.example.org."},
		{"ldap.cluster.", miekg.TypeA, ""},
	} {
		if _, got, _ := strings.Cut(texts(s.answerTo("10.30.0.1", query(test.name, test.rrtype)).Answer), " "); got != test.want {
			t.Errorf("%s %s: got %q, want %q", test.name, miekg.Type(test.rrtype), got, test.want)
		}
	}
	zones, _ := Zones(inv)
	if len(zones) != 2 || zones[0].Name != "cluster." || zones[1].Name != "30.10.in-addr.arpa." {
		t.Errorf("exported zones: %v", zones)
	}
}

// TestNameOfAHead: only an object with another address takes the name of a head.
func TestNameOfAHead(t *testing.T) {
	for _, c := range []struct {
		node, address string
		want          int
	}{{"h1", "10.30.0.1", 1}, {"H1.cluster", "10.30.0.1", 1}, {"h1", "10.30.0.9", 0}, {"h2", "10.30.0.1", 0}} {
		n := &inventory.Node{ID: 51, Name: c.node, Group: 40, Interfaces: addresses{1: {V4: ip(c.address)}}}
		inv := state(n,
			&inventory.Head{ID: 31, Name: "h1.site", Address: ip("10.30.0.9"), Addresses: []netip.Prefix{prefix("10.30.0.9/24")}},
			&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/24"), NSHostname: "master", NSIP: ip("10.30.0.254")},
			&inventory.Group{ID: 40, Name: "compute", Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network4: 10}}},
		)
		for _, notices := range [][]Notice{Faults(inv), FaultsAround(inv, []*inventory.Node{n})} {
			if len(notices) != c.want || c.want > 0 && !strings.Contains(notices[0].Text, "head 'h1.site' has no name") {
				t.Errorf("%+v: %v", c, notices)
			}
		}
	}
}
