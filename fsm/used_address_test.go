package fsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestReservations tells stories about node n1, which begins with 10.30.0.1. "readdress" gives it 10.30.0.77.
func TestReservations(t *testing.T) {
	t.Parallel()
	const (
		boot      = " 1s address script sent-plan begin write success "
		install   = " 1s address script sent-plan begin write finished "
		old, none = "[10.30.0.1]", "[]"
	)
	for _, tt := range []struct {
		format      int
		story, want string
	}{
		{10, "readdress", none},
		{10, "delete", none},
		{10, "1s up readdress", old},
		{10, boot + "readdress", old},
		{10, boot + "readdress undo", none},
		{10, boot + "readdress release", none},
		{10, "1s up readdress release delete", "[10.30.0.77]"},
		{10, "1s up readdress head-takes move-head", old},
		{10, boot + "readdress" + boot, none},
		{10, boot + "readdress 1s seen", none},
		{10, boot + "readdress 1s off", none},
		{10, boot + "1s up 1m down readdress", old},
		{10, boot + "1s off delete", none},
		{10, boot + "delete", old},
		{10, boot + "delete restore", "[10.30.0.1 10.30.255.253]"},
		{10, boot + "delete undo", none},
		{10, boot + "card first-plan readdress" + boot, old}, // the record is late, and proves nothing about the new machine
		{10, boot + "readdress card" + boot, old},
		{10, boot + "readdress 1s address script begin write success", old},           // the record of the plan is lost
		{10, boot + "1s address script sent-plan begin readdress write success", old}, // the plan is older than the change
		{10, boot + "readdress 1s address script sent-plan begin fail 1s seen", old},  // the installer answers
		{10, "disk" + install + "1s off readdress", old},                              // the disk keeps the address
		{10, "disk" + install + "readdress 1m address seen", old},                     // iPXE answers
		{10, "disk" + install + "readdress reinstall" + install, none},
		{10, "disk" + install + "readdress adopt 1s address script sent-plan begin found", none},
		{10, "disk" + install + "readdress 1s address script sent-plan begin found", old}, // without an adoption, the disks stay as they are
		{11, boot + "readdress 1s address firmware", none},
		{11, "1s address readdress 1s firmware", none},
		{10, boot + "readdress 1s address firmware", old},
		{11, boot + "readdress card firmware", old},
		{11, boot + "readdress -1m firmware", old}, // the record is late
		{11, "disk" + install + "readdress 1s address firmware", old},
		{10, "remove-head", "[10.30.255.253]"},
		{10, "move-head", none},
		{9, boot + "readdress", none},
		{9, boot + "upgrade readdress", old},
		{9, "upgrade readdress", none},
	} {
		a := newStoryActor(t, tt.format)
		a.tell(tt.story)
		var got []string
		for u := range a.site.View().ReservedAddresses() {
			got = append(got, u.Addr.String())
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("after %q in format %d, %v are reserved, want %s", tt.story, tt.format, got, tt.want)
		}
	}
}

func TestLeasesSkipReservedAddresses(t *testing.T) {
	t.Parallel()
	a := newStoryActor(t, inventory.FormatVersion)
	a.tell("1s up delete")
	a.send(inventory.Advance{Applied: 1000})
	const ranges = `{"networks": {"cluster": {"dhcp_range": "10.30.0.1-10.30.0.1,10.30.0.50-10.30.0.50"}}}`
	a.send(inventory.Apply{Document: kit.Document(ranges)})
	a.send(inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:99", TTL: time.Minute})
	if l, ok := a.site.View().LeaseAt(addr("10.30.0.50")); !ok || l.MAC != "52:54:00:00:00:99" {
		t.Errorf("the machine has not got the only free address: %+v", l)
	}
}
