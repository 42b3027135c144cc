package inventory

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/plan"
)

// TestHistory verifies the boots in the history of a node after a list of reports. A report is SECONDS:STAGE. The stages up
// and down are reports about the answers to pings.
func TestHistory(t *testing.T) {
	for _, c := range []struct{ name, reports, want string }{
		{
			"a complete boot", "0:boot.address 2:boot.request 9:install.download 20:install.success 30:up",
			"0: boot.address+0 boot.request+2 install.download+9 install.success+20 node.up+30",
		},
		{
			"two boots", "0:boot.address 2:boot.request 20:install.success 30:up 900:down 910:boot.address 912:boot.request",
			"0: boot.address+0 boot.request+2 install.success+20 node.up+30 node.down+900 | 910: boot.address+0 boot.request+2",
		},
		{
			"the machine boots before the ping fails", "0:boot.address 2:boot.request 20:install.success 30:up 40:boot.address",
			"0: boot.address+0 boot.request+2 install.success+20 node.up+30 | 40: boot.address+0",
		},
		{"the machine repeats its DHCP requests", "0:boot.address 30:boot.address 90:boot.address", "0: boot.address+0"},
		{"the machine was off for a day", "0:boot.address 90000:boot.address", "0: boot.address+0 | 90000: boot.address+0"},
		{"a different DHCP server", "0:boot.request 9:install.download 40:boot.request", "0: boot.request+0 install.download+9 | 40: boot.request+0"},
		{
			"the installer answers a ping", "0:boot.address 2:boot.request 9:install.download 10:up 20:install.success 30:up",
			"0: boot.address+0 boot.request+2 install.download+9 install.success+20 node.up+30",
		},
		{"a node that runs already", "5:up 90:down", "5: node.up+0 node.down+85"},
		{"more than ten boots", strings.Repeat("0:boot.address 1:boot.request ", 14), strings.Repeat("0: boot.address+0 boot.request+1 | ", 9) + "0: boot.address+0 boot.request+1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			start, status := time.Unix(1e9, 0), Status{}
			for i, r := range strings.Fields(c.reports) {
				var seconds int
				stage := r[strings.Index(r, ":")+1:]
				if _, err := fmt.Sscanf(r, "%d:", &seconds); err != nil {
					t.Fatal(err)
				}
				at := start.Add(time.Duration(seconds)*time.Second + time.Duration(i))
				next := Status{Stage: stage, Time: at}
				if stage == "up" || stage == "down" {
					next = Status{Up: stage == "up", UpSince: at}
				}
				next = next.Replacing(status)
				next.Boots = next.AddBoot(status)
				status = next
			}
			var got []string
			for _, b := range status.Boots {
				text := fmt.Sprintf("%.0f:", b.Start.Sub(start).Seconds())
				for _, s := range b.Stages {
					text += fmt.Sprintf(" %s+%.0f", s.Stage, s.After)
				}
				got = append(got, text)
			}
			if strings.Join(got, " | ") != c.want {
				t.Errorf("got  %s\nwant %s", strings.Join(got, " | "), c.want)
			}
		})
	}
}

// TestReported: at the start of a boot, the last report is that of the previous boot.
func TestReported(t *testing.T) {
	status := Status{}
	for _, test := range []struct {
		next Status
		want string
	}{
		{Status{Stage: StageAddress}, ""},
		{Status{Stage: "boot.request", Failed: true, Message: "not built"}, "boot.request not built"},
		{Status{Stage: StageAddress}, "boot.request not built"},
		{Status{Stage: "install.success"}, "install.success "},
		{Status{Up: true, UpSince: time.Unix(1, 0)}, "install.success "},
		{Status{Stage: StageAddress}, "install.success "},
	} {
		next := test.next.Replacing(status)
		next.Time = time.Unix(int64(len(status.Boots)), 0)
		next.Boots = next.AddBoot(status)
		status = next
		got := status.Reported()
		if text := strings.TrimSpace(got.Stage + " " + got.Message); text != strings.TrimSpace(test.want) || got.Failed != (got.Message != "") {
			t.Errorf("after %s: %q, want %q", status.Stage, text, test.want)
		}
	}
}

// TestBefore: a late report of an earlier stage does not replace a newer report, and the start of a new boot does.
func TestBefore(t *testing.T) {
	at := func(stage string, second int64) Status { return Status{Stage: stage, Time: time.Unix(second, 0)} }
	for _, test := range []struct {
		next, known Status
		want        bool
	}{
		{at(StageAddress, 1), at("boot.request", 2), true},
		{at("boot.request", 2), at("install.success", 3), true},
		{at(StageAddress, 9), at("install.success", 3), false},
		{at("boot.request", 1), at(StageAddress, 2), false}, // the clocks of the heads differ
		{Status{Up: true}, at("install.success", 3), false},
		{Status{Run: "r", Number: 1}, Status{Run: "r", Number: 2}, true},
		{Status{Run: "s", Number: 1}, Status{Run: "r", Number: 2}, false},
	} {
		if got := test.next.Before(test.known); got != test.want {
			t.Errorf("%s at %d before %s: %t", test.next.Stage, test.next.Time.Unix(), test.known.Stage, got)
		}
	}
}

// TestFailedNodeIsNotUp verifies that a node with a failed installation does not count as up because of pings before or during the
// boot.
func TestFailedNodeIsNotUp(t *testing.T) {
	up := Status{Stage: plan.StageSuccess, Up: true, UpSince: time.Unix(1e9, 0)}
	failed := Status{Stage: "install.partscript", Failed: true, Time: time.Unix(1e9+60, 0)}.Replacing(up)
	if failed.Up {
		t.Error("a node that was up before the boot is up after the failure")
	}
	if late := (Status{Up: true, UpSince: time.Unix(1e9+61, 0)}).Replacing(failed); late.Up || !late.Failed {
		t.Errorf("after an answer of the installer, the status is %+v", late)
	}
}
