package view

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

func TestPlainTableFitsTheTerminal(t *testing.T) {
	table := &Table{Header: []string{"Name", "State", "Port", "Text"}}
	table.Add("節点", "up", nil, "a first line\nand \x1b a second one")
	table.Add("n2", "", "", nil)
	for columns, want := range map[int]string{
		0:  "NAME  STATE  PORT  TEXT\n節点  up     -     a first line, and � a second one\nn2    -      -     -\n",
		35: "NAME  STATE  TEXT\n節点  up     a first line, and � a\n             second one\nn2    -      -\n",
	} {
		if got := table.plainText(columns); got != want {
			t.Errorf("%d columns:\n%s\nwant\n%s", columns, got, want)
		}
	}
}

// TestSettingsAreComplete verifies that the answer of the API has each field under its key, so that show prints it.
func TestSettingsAreComplete(t *testing.T) {
	for object, answer := range map[string]any{
		"cluster": api.Cluster{}, "network": api.Network{}, "osimage": api.OSImage{}, "bmcsetup": api.BMCSetup{}, "group": api.Group{},
		"node": api.Node{}, "switch": api.Switch{}, "otherdev": api.OtherDev{}, "account": api.Account{},
	} {
		values := JSONFields(answer)
		for key := range values {
			values[key] = "<" + key + ">"
		}
		text := Settings(object, values).plainText(0)
		for _, f := range inventory.FieldsOf(object) {
			if isShown := strings.Contains(text, "<"+f.Name+">"); isShown != (HasEffect(f) && !isBookkeeping(f)) {
				t.Errorf("%s show prints %s: %t", object, f.Name, isShown)
			}
		}
	}
}

func TestEventLine(t *testing.T) {
	address := netip.MustParseAddr("10.30.0.1")
	for want, e := range map[string]api.Event{
		"DHCP request from iPXE, got 10.30.0.1":        {Type: api.EventDHCP, Firmware: "iPXE", Address: address, Accepted: true},
		"DHCP request, offered 10.30.0.1":              {Type: api.EventDHCP, Address: address},
		"DHCP request, not answered":                   {Type: api.EventDHCP},
		"downloads /boot/initrd, 1 B of 2 B":           {Type: api.EventFile, File: "/boot/initrd", Sent: 1, Size: 2},
		"downloaded /boot/initrd, 2 B":                 {Type: api.EventFile, File: "/boot/initrd/TICKET", Sent: 2, Size: 2, Last: time.Now()},
		"install.partscript failed: no disk � is here": {Type: api.EventReport, Stage: "install.partscript", Failed: true, Message: "no disk\n\x1b is here"},
	} {
		if got := EventLine(e); !strings.HasSuffix(got, "  "+want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
