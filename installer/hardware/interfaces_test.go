package hardware

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

func TestMissingCards(t *testing.T) {
	address := []netip.Prefix{netip.MustParsePrefix("10.30.0.1/16")}
	interfaces := []plan.Interface{
		{Name: "BOOTIF", MAC: "52:54:00:00:00:01", Addresses: address},
		{Name: "eno1"}, // may be the boot card
		{Name: "eno2", Addresses: address},
		{Name: "enp0s20f0u1", Addresses: address}, // USB
		{Name: "ib0", Type: plan.TypeInfiniBand, Addresses: address},
		{Name: "ib2", Type: plan.TypeInfiniBand},
		{Name: "ib0.8001", Type: plan.TypeInfiniBand, Parent: "ib0", Addresses: address},
		{Name: "ib1", Params: "optional: true", Addresses: address},
	}
	for _, test := range []struct{ cards, mac, want string }{
		{"020000:8086", interfaces[0].MAC, "eno2 ib0"},
		{"020000:8086 020000:8086", interfaces[0].MAC, "ib0"},
		{"020000:8086 020700:15b3", interfaces[0].MAC, ""},
		{"020000:8086 020800:8086", interfaces[0].MAC, ""}, // Omni-Path
		{"020000:15b3", interfaces[0].MAC, ""},
		{"020000:8086", "52:54:00:00:00:02", ""}, // the boot card is not on the bus
	} {
		files := map[string]string{"sys/bus/pci/devices/0/net/eth0/address": test.mac + "\n"}
		for i, card := range strings.Fields(test.cards) {
			class, vendor, _ := strings.Cut(card, ":")
			files[fmt.Sprint("sys/bus/pci/devices/", i, "/class")] = "0x" + class
			files[fmt.Sprint("sys/bus/pci/devices/", i, "/vendor")] = "0x" + vendor
		}
		var got []string
		for _, p := range MissingCards(write(t, files), interfaces, "eth0") {
			got = append(got, p.Subject)
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
