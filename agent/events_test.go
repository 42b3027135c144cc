package agent_test

import (
	"context"
	"io"
	"net/http"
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

// TestEventsOfAllHeads: a node and an unknown machine boot from a head, and every head returns the events of both.
func TestEventsOfAllHeads(t *testing.T) {
	t.Parallel()
	const known, unknown = inventory.MAC("52:54:00:00:00:01"), inventory.MAC("52:54:00:00:00:02")
	heads := agenttest.Mesh(t, 3)
	heads[0].Do(t, network(1), kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: network(1).Name}, kit.AddNodes{Names: []string{"node001"}, Group: "compute"},
		inventory.ClaimNode{Node: "node001", MAC: known})
	server, asked := heads[1], heads[2]
	agenttest.Eventually(t, timeout, "the node is on the head", func() bool {
		_, ok := server.View().NodeByMAC(known)
		return ok
	})
	follow, stop := context.WithCancel(t.Context())
	followed := make(chan api.Event, 100)
	ended := make(chan error, 1)
	go func() {
		ended <- asked.FollowEvents(follow, api.EventQuery{MAC: unknown}, func(e api.Event) { followed <- e })
	}()
	c, _ := server.View().Cluster()
	for _, mac := range []inventory.MAC{known, unknown} {
		ticket := boot.NewTicket(c.Secrets, mac, time.Now())
		for _, path := range []string{"/luna?step=boot&ticket=" + ticket, "/luna?step=discovery&hwdata=" + string(mac) + "&ticket=" + ticket} {
			r, err := http.Get("http://" + netip.AddrPortFrom(server.Config.Bind, uint16(server.Config.HTTPPort)).String() + path)
			noError(t, err)
			_, err = io.Copy(io.Discard, r.Body)
			noError(t, err)
			r.Body.Close()
		}
	}
	describe := func(q api.EventQuery) string {
		t.Helper()
		list, err := asked.Events(t.Context(), q)
		noError(t, err)
		var lines []string
		for _, e := range list {
			if e.Type != api.EventChange {
				lines = append(lines, strings.TrimSpace(strings.Join([]string{e.Head, e.Node, string(e.MAC), e.File + e.Stage, e.Message}, " ")))
			}
		}
		slices.Sort(lines)
		return strings.Join(lines, "\n")
	}
	for q, want := range map[api.EventQuery]string{
		{Node: "node001"}: "h2 node001 52:54:00:00:00:01 /luna?step=boot\nh2 node001 52:54:00:00:00:01 /luna?step=discovery\n" +
			"h2 node001 52:54:00:00:00:01 boot.request the nodes of group 'compute' boot from network 'net1', in which no head has an address, and which has no gateway: luna network set net1 gateway=ADDRESS",
		{MAC: unknown}: "h2  52:54:00:00:00:02 /luna?step=boot\nh2  52:54:00:00:00:02 /luna?step=discovery no node has one of these hardware addresses: luna node set NODE mac=MAC",
	} {
		agenttest.Eventually(t, timeout, "events of "+q.Node+string(q.MAC), func() bool { return describe(q) == want })
	}
	if e := <-followed; e.MAC != unknown || e.Head != "h2" {
		t.Errorf("followed event: %+v", e)
	}
	if _, err := asked.Events(t.Context(), api.EventQuery{Node: "node009"}); inventory.AsError(err).Kind != inventory.KindNotFound {
		t.Errorf("events of a missing node: %v", err)
	}
	asked.Stop(t)
	if err := <-ended; err != nil {
		t.Errorf("the stream ended with %v", err)
	}
	stop()
}
