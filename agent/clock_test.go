package agent_test

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// admits asks the head's API with a credential.
func admits(t *testing.T, h *agenttest.Head, credential string) (bool, error) {
	t.Helper()
	if _, ok := h.View().Cluster(); !ok {
		return false, nil
	}
	_, err := byTLS(t, h, credential).Cluster(t.Context())
	return err == nil, err
}

// TestReadsAreFresh: after a change at a head, every head reads the change at once.
func TestReadsAreFresh(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	for i := range 60 {
		writer, reader := heads[i%3], heads[(i+1+i/3%2)%3]
		writer.Do(t, network(i))
		if _, err := reader.Network(t.Context(), network(i).Name); err != nil {
			t.Errorf("%s does not have the change of %s: %v", reader.Name, writer.Name, err)
		}
	}
}

func TestReadsOfOneThatIsCutOff(t *testing.T) {
	heads := agenttest.Mesh(t, 3)
	heads[0].Do(t, network(1))
	stale := ""
	heads[0].Client.Stale = func(reason string) { stale = reason }
	if _, err := heads[0].Networks(t.Context()); err != nil || stale != "" {
		t.Errorf("while all are there: %q, %v", stale, err)
	}
	heads[1].Kill(t)
	heads[2].Kill(t)
	begin := time.Now()
	list, err := heads[0].Networks(t.Context())
	if err != nil || len(list) != 1 {
		t.Errorf("what it knows: %v, %v", list, err)
	}
	t.Logf("after %s: %s", time.Since(begin), stale)
	for _, want := range []string{"this is the state of head 'h1' at", "may be old", "2 of 3 heads unreachable", "h2 since", "h3 since"} {
		if !strings.Contains(stale, want) {
			t.Errorf("the answer says %q, want %q", stale, want)
		}
	}
	if s, err := heads[0].Client.Self(t.Context()); err != nil || s.CutOff < 1 {
		t.Errorf("it says of itself %+v, %v", s, err)
	}
	agenttest.Eventually(t, timeout, "reads do not wait for a leader any more", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // shorter than the wait for a leader
		defer cancel()
		_, err := heads[0].Networks(ctx)
		return err == nil
	})
	heads[1].Run(t)
	agenttest.Eventually(t, timeout, "reads are fresh again", func() bool {
		stale = ""
		_, err := heads[0].Networks(t.Context())
		return err == nil && stale == ""
	})
}

func TestSafeAndStatus(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	addDHCP(t, heads[0])
	agenttest.Eventually(t, timeout, "a head answers DHCP", func() bool { return holder(t, heads[0]) != "" })
	reasons := func(name string) string {
		t.Helper()
		s, err := heads[0].Client.Safe(t.Context(), name)
		noError(t, err)
		if s.Safe != (len(s.Reasons) == 0) {
			t.Errorf("%s: %+v", name, s)
		}
		return strings.Join(s.Reasons, "\n")
	}
	for _, h := range heads {
		if why := reasons(h.Name); why != "" {
			t.Errorf("%s is not safe: %s", h.Name, why)
		}
	}
	_, err := heads[0].Client.Safe(t.Context(), "h9")
	refused(t, "one that does not exist", err, "'h9'")

	heads[2].Kill(t)
	p := publish(t, heads[0])
	for _, h := range heads[:2] {
		agenttest.Eventually(t, timeout, "h3 is seen to be away", func() bool { return entryOf(t, h, "h3").State == "failed" })
	}
	for _, want := range []string{"without it 1 of 3 voters are available, and changes need 2", "h3 is away"} {
		if why := reasons("h2"); !strings.Contains(why, want) {
			t.Errorf("h2: %q, want %q", why, want)
		}
	}
	s, err := heads[0].Client.Safe(t.Context(), "h3")
	if err != nil || !s.Safe || !strings.Contains(strings.Join(s.Notes, "\n"), "does not answer") {
		t.Errorf("one that is down: %+v, %v", s, err)
	}
	agenttest.Eventually(t, timeout, "h3 has no duty", func() bool { return holder(t, heads[1]) != "h3" && holder(t, heads[1]) != "" })
	status, err := heads[1].Client.Status(t.Context())
	noError(t, err)
	text := strings.Join(status.Warnings, "\n")
	if status.Voters != 3 || status.Alive != 2 || status.Quorum != 2 || status.Asked != "h2" || status.Leader == "" || !strings.Contains(text, "h3: does not answer since") {
		t.Errorf("status: %+v", status)
	}
	if len(status.Duties) != 1 || status.Duties[0].Holder == "" || status.Duties[0].Holder == "h3" || status.Duties[0].On != "cluster" {
		t.Errorf("duties: %+v", status.Duties)
	}

	p.heldBy(t, heads[0], heads[0], heads[1])
	heads[1].Kill(t)
	agenttest.Eventually(t, timeout, "h2 is seen to be away", func() bool { return entryOf(t, heads[0], "h2").State == "failed" })
	if why := reasons("h1"); !strings.Contains(why, "no other available head can answer DHCP on network 'cluster'") {
		t.Errorf("the last one: %q", why)
	}
	if s, err := heads[0].Client.Safe(t.Context(), "h2"); err != nil || s.Safe || !strings.Contains(strings.Join(s.Reasons, "\n"), "no head leads") {
		t.Errorf("safe without a quorum: %+v, %v", s, err)
	}
	status, err = heads[0].Client.Status(t.Context())
	if err != nil || status.Alive != 1 {
		t.Errorf("status without a quorum: %+v, %v", status, err)
	}
}

func TestTheOnlyCopyIsNotSafeToLose(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	w := agenttest.Start(t, "w", agenttest.Witness)
	w.JoinAt(t, heads[0])
	heads[1].Kill(t)
	p := publish(t, heads[0])
	s, err := w.Client.Safe(t.Context(), "h1")
	noError(t, err)
	want := "no other head holds version " + p.ID + " of osimage 'compute'"
	if !strings.Contains(strings.Join(s.Reasons, "\n"), want) {
		t.Errorf("safe: %+v, want %q", s, want)
	}
	refused(t, "remove", w.Client.RemoveHead(t.Context(), "h1", false), want, "--force")
	_, err = leave(t, heads[0], false)
	refused(t, "leave", err, want)
	heads[1].Run(t)
	p.heldBy(t, w, heads...)
	if s, err := w.Client.Safe(t.Context(), "h1"); err != nil || !s.Safe {
		t.Errorf("with a second copy: %+v, %v", s, err)
	}
	heads[1].Kill(t)
	agenttest.Eventually(t, timeout, "a copy on a head that is away does not count", func() bool {
		s, err := w.Client.Safe(t.Context(), "h1")
		return err == nil && strings.Contains(strings.Join(s.Reasons, "\n"), "is on h2, which is not available")
	})
	refused(t, "remove", w.Client.RemoveHead(t.Context(), "h1", false), "is on h2, which is not available", "--force")
}

// TestTokensExpireByTheClockOfTheCluster: the clock runs while a token is valid.
func TestTokensExpireByTheClockOfTheCluster(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 2)
	begin, started := heads[1].View().Clock(), time.Now()
	r, err := heads[0].Client.Invite(t.Context(), api.InviteRequest{TTL: 2 * time.Second})
	noError(t, err)
	agenttest.Eventually(t, timeout, "time passes", func() bool { return heads[1].View().Clock().Sub(begin) >= 2*time.Second })
	passed, took := heads[1].View().Clock().Sub(begin), time.Since(started)
	t.Logf("%s by the clock of the cluster in %s", passed, took)
	if passed > took {
		t.Error("the clock of the cluster is too fast")
	}
	h := agenttest.Start(t, "h3")
	agenttest.Eventually(t, timeout, "the token is of no use any more", func() bool {
		err = h.Client.Join(t.Context(), api.JoinRequest{Address: heads[1].API(), Token: r.Token})
		return err != nil && strings.Contains(err.Error(), "expired")
	})
	unjoined(t, h)
}

// TestRetiredAddresses: no node gets the address of a deleted node before every head has applied the deletion.
func TestRetiredAddresses(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	addNodes(t, heads[0], "node001", "node002", "node003")
	addr := func(name string) (a netip.Addr) {
		n, ok := heads[0].View().Node(name)
		if !ok {
			t.Fatalf("%s is not there", name)
		}
		for _, on := range n.Interfaces {
			a = on.V4
		}
		return a
	}
	retired := func() (n int) {
		for range heads[0].View().RetiredAddresses() {
			n++
		}
		return n
	}
	first := addr("node001")
	heads[1].Do(t, kit.Delete("node", "node001"))
	heads[0].Do(t, kit.AddNodes{Group: "compute", Names: []string{"again"}, MAC: mac(7)})
	if got := addr("again"); got != first {
		t.Errorf("the lowest free address is %s, not %s", got, first)
	}
	agenttest.Eventually(t, timeout, "every head has applied the deletion", func() bool { return retired() == 0 })

	second := addr("node002")
	heads[2].Kill(t)
	heads[0].Do(t, kit.Delete("node", "node002"))
	agenttest.Eventually(t, timeout, "a head is away", func() bool { return heads[0].View().Held() })
	heads[0].Do(t, kit.AddNodes{Group: "compute", Names: []string{"other"}, MAC: mac(8)})
	if got := addr("other"); got == second {
		t.Errorf("%s is given to another while h3 may offer it to the first", got)
	}
	if _, ok := heads[1].View().RetiredFrom(second, mac(8)); !ok {
		t.Errorf("%s is anybody's while h3 is away", second)
	}
	if s, err := heads[1].Client.Status(t.Context()); err != nil || s.Waiting != 1 {
		t.Errorf("status: %d wait, %v", s.Waiting, err)
	}
	heads[2].Run(t)
	agenttest.Eventually(t, timeout, "the last head has applied the deletion", func() bool { return retired() == 0 && !heads[0].View().Held() })

	heads[2].Kill(t)
	heads[0].Do(t, kit.Delete("node", "node003"))
	agenttest.Eventually(t, timeout, "a head is away", func() bool { return heads[0].View().Held() && retired() == 1 })
	noError(t, heads[0].Client.RemoveHead(t.Context(), "h3", true))
	agenttest.Eventually(t, timeout, "no head without the deletion is left", func() bool { return retired() == 0 && !heads[0].View().Held() })
}

// TestRemovedLeaseWaitsForNoHead: the address of a removed lease stays with its machine, but that does not mean that a head is away.
func TestRemovedLeaseWaitsForNoHead(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	addNodes(t, heads[0], "node001")
	a := administrator{t, heads[0]}
	a.luna("network add lab -N 10.8.0.0/24 gateway=10.8.0.1 dhcp_range=10.8.0.50-10.8.0.50")
	heads[0].Do(t, inventory.LeaseAddress{Network: "lab", MAC: mac(9), TTL: time.Hour})
	a.luna("network set lab dhcp_range=10.8.0.60-10.8.0.60")
	a.refused("switch add sw -N lab -i 10.8.0.50", "10.8.0.50 is leased to "+string(mac(9)))

	heads[2].Kill(t)
	a.luna("node delete node001")
	agenttest.Eventually(t, timeout, "a head is away", func() bool { return heads[0].View().Held() })
	heads[2].Run(t)
	agenttest.Eventually(t, timeout, "no head is away", func() bool { return !heads[0].View().Held() })
	if s, err := heads[0].Client.Status(t.Context()); err != nil || s.Waiting != 0 {
		t.Errorf("status: %d addresses wait for heads, %v", s.Waiting, err)
	}
}

// TestReplacementNamesAbsentHead: a command says at once that a new machine must wait for a head, and only if it must. The command in
// the message ends the wait.
func TestReplacementNamesAbsentHead(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	addNodes(t, heads[0], "node001", "node002")
	a := administrator{t, heads[0]}
	const warning = "DHCP gives no address to node001 for up to 72 hours, because a head that is down (h3)"
	isQuiet := func(line string) {
		t.Helper()
		if out := a.luna(line); strings.Contains(out, "a head that is") {
			t.Errorf("%s:\n%s", line, out)
		}
	}
	boots := func() {
		inv := heads[0].View()
		n, _ := inv.Node("node001")
		s := inventory.Status{Node: n.ID, Machine: inv.StoredStatus(n.ID).Machine, Stage: inventory.StageAddress, Time: time.Now().UTC()}
		heads[0].Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: n.Name, Status: s}}})
	}
	withheld := func(h *agenttest.Head, name string) string {
		inv := h.View()
		n, _ := inv.Node(name)
		network, _ := inv.Network("net9")
		address, _ := inv.BootAddress(n, network.ID)
		return boot.Withheld(inv, n, address)
	}
	boots()
	isQuiet("node set node001 mac=" + string(mac(7)))
	agenttest.Eventually(t, timeout, "every head has applied the change", func() bool {
		return len(slices.Collect(heads[0].View().RetiredAddresses())) == 0
	})

	heads[2].Kill(t)
	agenttest.Eventually(t, timeout, "h1 has noticed the failure", func() bool { return strings.Contains(a.luna("head list"), "failed") })
	isQuiet("node set node002 mac=" + string(mac(6))) // has never booted
	if why := withheld(heads[0], "node002"); why != "" {
		t.Errorf("node002 waits: %s", why)
	}
	boots()
	a.luna("node set node001 --dry-run mac="+string(mac(8)), warning)
	a.luna("node set node001 mac="+string(mac(8)), warning)
	a.luna("node set node001 mac="+string(mac(9)), warning)
	agenttest.Eventually(t, timeout, "a head is away", func() bool { return heads[0].View().Held() })
	const confirm = "address release --unplugged node001"
	a.luna("status", "1 old address,", "DHCP gives no address to node001", "`luna "+confirm+"`")
	isQuiet("node set node002 comment=unrelated")
	isQuiet("node set node001 --dry-run BOOTIF=10.9.0.77")
	a.refused("address release --unplugged node01", "node01")
	a.luna("address release --unplugged node002", "nothing was changed")
	a.luna(confirm+" --dry-run", "would end the wait of 1 address")
	if withheld(heads[0], "node001") == "" {
		t.Error("node001 gets its address without a confirmation")
	}
	a.luna(confirm, "ended the wait of 1 address")
	if why := withheld(heads[0], "node001"); why != "" {
		t.Errorf("node001 still waits: %s", why)
	}
	isQuiet("status")

	boots()
	a.luna("node delete node001")
	a.luna("address release node001")
	agenttest.Eventually(t, timeout, "a head is away", func() bool { return heads[0].View().Held() })
	a.refused("switch add sw -N net9 -i 10.9.0.1", "`luna address release --unplugged 10.9.0.1`")
	a.luna("address release --unplugged 10.9.0.1", "ended the wait")
	a.luna("switch add sw -N net9 -i 10.9.0.1")

	heads[2].Run(t)
	agenttest.Eventually(t, timeout, "h3 has the same state", func() bool { return heads[2].View().Checksum() == heads[0].View().Checksum() })
}
