package observe

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

const macKnown, macUnknown = inventory.MAC("52:54:00:00:00:01"), inventory.MAC("52:54:00:00:00:99")

var addr = netip.MustParseAddr

// fixture returns an inventory with a node and the lease of an unknown machine.
func fixture(statuses ...inventory.Status) *inventory.Inventory {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.Cluster{Secrets: inventory.Secrets{BootKey: []byte(strings.Repeat("k", 32))}})
	tx.Put(&inventory.Network{ID: 1, Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16")})
	tx.Put(&inventory.OSImage{ID: 5, Name: "compute"})
	tx.Put(&inventory.Group{ID: 2, Name: "compute", OSImage: 5, Interfaces: []inventory.Interface{{ID: 1, Name: inventory.BootIF, Network4: 1}}})
	tx.Put(&inventory.Node{ID: 3, Name: "node001", Group: 2, MAC: macKnown, Interfaces: map[inventory.ID]inventory.Addresses{1: {V4: addr("10.30.0.1")}}})
	tx.Put(&inventory.Owner{Addr: addr("10.30.0.1"), Type: inventory.OwnerNode, ID: 3, Network: 1})
	tx.Put(&inventory.Lease{Network: 1, MAC: macUnknown, Addr: addr("10.30.128.9")})
	for _, s := range statuses {
		s.Node = 3
		tx.Put(&s)
	}
	return tx.Commit(1)
}

// testObserver returns an Observer without remote heads.
func testObserver(inv *inventory.Inventory) *Observer {
	o := newObserver("h1", func() *inventory.Inventory { return inv }, time.Now)
	o.remote = func(context.Context, api.EventQuery) []api.Event { return nil }
	return o
}

// text describes events in one line each, without their times.
func text(list []api.Event) string {
	var lines []string
	for _, e := range list {
		line := fmt.Sprint(e.Type, " ", e.Node, " ", e.File, e.Stage)
		if e.Type == api.EventFile {
			line += fmt.Sprintf(" %d/%d", e.Sent, e.Size)
		}
		if e.Count > 0 {
			line += fmt.Sprintf(" %d times", e.Count)
		}
		if e.Failed {
			line += " failed"
		}
		if e.Message != "" {
			line += ": " + e.Message
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// TestRepeatedEvents: a machine that repeats its requests every four seconds keeps its earlier events, and a later boot has
// separate events.
func TestRepeatedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObserver(fixture())
		firmware := api.Event{Type: api.EventDHCP, MAC: macUnknown, Firmware: "PXE"}
		script := api.Event{Type: api.EventDHCP, MAC: macUnknown, Firmware: "iPXE", File: "menu"}
		o.Add(firmware) // the lease is not committed yet
		firmware.Address, firmware.File, firmware.Accepted = addr("10.30.128.9"), "undionly.kpxe", true
		awake := o.Add(firmware)
		for range 1000 {
			time.Sleep(4 * time.Second) // of the test's clock
			o.Add(script)
			transfer := o.read("/luna", "", addr("10.30.128.9"), 0, false)
			transfer.sent(100)
			transfer.end("no node")
		}
		time.Sleep(time.Minute)
		o.Add(firmware)
		got := o.Events(t.Context(), api.EventQuery{MAC: macUnknown})
		want := "dhcp  undionly.kpxe 2 times\ndhcp  menu 1000 times\nfile  /luna 100/0 1000 times failed: no node\ndhcp  undionly.kpxe"
		if text(got) != want || got[0].Address != addr("10.30.128.9") || !got[0].Accepted {
			t.Errorf("got  %s\nwant %s", text(got), want)
		}
		if later := o.Add(firmware); !later.Equal(awake) {
			t.Errorf("the requests began at %s, and then at %s without a pause", awake, later)
		}
		time.Sleep(inventory.AddressTimeout + time.Second)
		if later := o.Add(firmware); !later.After(awake) {
			t.Error("no new start of the requests after a pause")
		}
	})
}

// TestUnknownMachines verifies that the list has the newest machines, and that requests without an address or from an operating
// system do not remove known values.
func TestUnknownMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObserver(fixture())
		o.Add(api.Event{Type: api.EventDHCP, MAC: macUnknown, Network: "cluster", Firmware: "PXE", Address: addr("10.30.128.1")})
		o.Add(api.Event{Type: api.EventDHCP, MAC: macKnown, Firmware: "PXE"})
		time.Sleep(time.Second) // of the test's clock
		o.Add(api.Event{Type: api.EventDHCP, MAC: macUnknown})
		got := o.Unknown()
		if len(got) != 1 || got[0].Address != addr("10.30.128.1") || got[0].Firmware != "PXE" || got[0].Last.Sub(got[0].First) != time.Second {
			t.Errorf("machines %+v", got)
		}
		for i := range maxUnknown {
			time.Sleep(time.Second)
			o.Add(api.Event{Type: api.EventDHCP, MAC: inventory.MAC(fmt.Sprintf("52:54:00:01:%02x:%02x", i/256, i%256))})
		}
		if got := o.Unknown(); len(got) != maxUnknown || got[0].MAC != "52:54:00:01:00:00" {
			t.Errorf("%d machines, the first is %s", len(got), got[0].MAC)
		}
		time.Sleep(time.Second)
		for i := range 100 {
			o.Add(api.Event{Type: api.EventDHCP, MAC: "52:54:00:01:00:00", File: fmt.Sprint(i)})
		}
		if got := o.Events(t.Context(), api.EventQuery{MAC: "52:54:00:01:00:00"}); len(got) != unknownEvents || got[0].File != "80" {
			t.Errorf("%d events of an unknown machine, the first is %+v", len(got), got[0])
		}
		time.Sleep(machineTimeout)
		if got := o.Unknown(); len(got) != 1 {
			t.Errorf("%d machines after a day, want only the last one", len(got))
		}
		o.clean()
		if len(o.unknown) != 1 || len(o.nodes) != 1 {
			t.Errorf("%d unknown machines and %d nodes in memory", len(o.unknown), len(o.nodes))
		}
	})
}

// TestEventsOfInventory: a query contains the history of boots, the answers to pings and the changes of related objects.
func TestEventsOfInventory(t *testing.T) {
	start := time.Now().Add(-time.Minute).UTC()
	status := inventory.Status{Stage: plan.StagePartScript, Time: start.Add(3 * time.Second), Boots: []inventory.Boot{
		{Start: start.Add(-24 * time.Hour), Stages: []inventory.BootStage{{Stage: inventory.StageRequest}, {Stage: inventory.StageUp, After: 30}}},
		{Start: start, Failed: true, Message: "first line\nno disk\n", Stages: []inventory.BootStage{{Stage: inventory.StageAddress, Head: "h2"}, {Stage: plan.StagePartScript, After: 3}}},
	}}
	inv := fixture(status)
	tx := inv.Begin()
	for i, name := range []string{"compute", "other"} {
		tx.Put(&inventory.Entry{ID: uint64(i + 1), At: start.Add(time.Duration(i+1) * time.Second), By: "eva", Verb: "change", Objects: []string{"osimage/" + name}, Changes: []inventory.Change{{Object: "osimage", Name: name}}})
	}
	o := testObserver(tx.Commit(2))
	changed, report := "change  : change by eva: osimage/compute", "report node001 boot.address\n"
	failed := "\nreport node001 install.partscript failed: no disk"
	for name, test := range map[string]struct {
		query api.EventQuery
		want  string
	}{
		"all machines":  {api.EventQuery{}, report + changed + "\nchange  : change by eva: osimage/other" + failed},
		"node":          {api.EventQuery{Node: "node001"}, "report node001 boot.request\nup node001 \n" + report + changed + failed},
		"node and time": {api.EventQuery{Node: "node001", Since: start}, report + changed + failed},
		"MAC and time":  {api.EventQuery{MAC: macKnown, Since: start}, report + changed + failed},
		"no such node":  {api.EventQuery{Node: "node002"}, ""},
		"only memory":   {api.EventQuery{Node: "node001", Local: true}, ""},
	} {
		if got := text(o.Events(t.Context(), test.query)); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
}

// TestEndOfAnswers: only a node that has answered pings stops answering. The history has the same stage for each lpower off,
// which must not hide the failure of a boot.
func TestEndOfAnswers(t *testing.T) {
	start := time.Now().Add(-time.Minute).UTC()
	stages := func(names ...string) (all []inventory.BootStage) {
		for i, name := range names {
			all = append(all, inventory.BootStage{Stage: name, After: float64(i)})
		}
		return all
	}
	o := testObserver(fixture(inventory.Status{Stage: inventory.StageRequest, Time: start.Add(10 * time.Second), Boots: []inventory.Boot{
		{Start: start, Stages: stages(plan.StageSuccess, inventory.StageUp, inventory.StageDown)},
		{Start: start.Add(10 * time.Second), Failed: true, Message: "no image", Stages: stages(inventory.StageRequest, inventory.StageDown)},
	}}))
	want := "report node001 install.success\nup node001 \ndown node001 \nreport node001 boot.request failed: no image"
	if got := text(o.Events(t.Context(), api.EventQuery{Node: "node001"})); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestFollow: Follow passes each event once, and again after the end of a transfer.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObserver(fixture())
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = o.Run(ctx) }()
		transfer := o.read("vmlinuz", "", addr("10.30.0.1"), 10, false)
		var got []api.Event
		done := make(chan struct{})
		go func() {
			defer close(done)
			o.Follow(t.Context(), api.EventQuery{}, func(list []api.Event) error {
				got = append(got, list...)
				return nil
			})
		}()
		synctest.Wait()
		for range 30 {
			time.Sleep(time.Second) // of the test's clock
			transfer.sent(1)
		}
		transfer.end("")
		time.Sleep(30 * time.Second)
		o.Add(api.Event{Type: api.EventDHCP, MAC: macUnknown, File: "menu"})
		time.Sleep(30 * time.Second)
		cancel() // the head stops
		<-done
		if want := "file node001 vmlinuz 0/10\nfile node001 vmlinuz 30/10\ndhcp  menu"; text(got) != want {
			t.Errorf("got  %s\nwant %s", text(got), want)
		}
	})
}

// TestMemory: with 10,000 nodes, each node has fewer events.
func TestMemory(t *testing.T) {
	const nodes = 10_000
	tx := inventory.Empty().Begin()
	for i := range nodes {
		tx.Put(&inventory.Node{ID: inventory.ID(i + 1), Name: fmt.Sprint("node", i), MAC: macNumber(i)})
	}
	o := testObserver(tx.Commit(1))
	for j := range nodeEvents {
		for i := range nodes {
			o.Add(api.Event{Type: api.EventDHCP, MAC: macNumber(i), File: fmt.Sprint("file", j)})
		}
	}
	count := 0
	for _, m := range o.nodes {
		count += len(m.events)
	}
	if perNode := count / nodes; perNode < 12 || count > 2*maxEvents {
		t.Errorf("%d events, %d for each node", count, perNode)
	}
}

func macNumber(i int) inventory.MAC {
	return inventory.MAC(fmt.Sprintf("52:54:00:02:%02x:%02x", i/256, i%256))
}
