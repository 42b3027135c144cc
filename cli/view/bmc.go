package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// bmcLines returns the facts of a BMC for luna node show.
func bmcLines(f *inventory.BMCFacts, now time.Time) (lines []string) {
	if f == nil {
		return nil
	}
	for _, l := range [][2]string{
		{"model", strings.TrimSpace(f.Manufacturer + " " + f.Model)},
		{"serial number", f.Serial},
		{"SKU", f.SKU},
		{"BIOS version", f.BIOS},
		{"BMC version", f.Firmware},
		{"health", f.Health},
	} {
		if l[1] != "" {
			lines = append(lines, l[0]+" "+l[1])
		}
	}
	return append(lines, fmt.Sprintf("read %s ago", duration(max(0, now.Sub(f.Time)))))
}

// BMCFactsTable returns the rows of luna node bmc.
func BMCFactsTable(results []api.PowerResult) *Table {
	t := &Table{Header: []string{"Node", "Power", "Health", "Model", "Serial number", "BIOS", "BMC", "Protocols"}}
	for _, r := range results {
		if r.BMC == nil || r.BMC.Facts == nil {
			continue
		}
		f, protocols := r.BMC.Facts, "Redfish"
		if r.BMC.IPMI {
			protocols = "IPMI, Redfish"
		}
		t.Add(r.Node, r.Power, f.Health, strings.TrimSpace(f.Manufacturer+" "+f.Model), f.Serial, f.BIOS, f.Firmware, protocols)
	}
	return t
}

// CertificatesTable returns the pinned and the new certificates of BMCs.
func CertificatesTable(results []api.PowerResult) *Table {
	t := &Table{Header: []string{"Node", "Address", "Certificates (SHA-256)"}}
	for _, r := range results {
		if r.BMC.Certificate != r.BMC.Pinned {
			t.Add(r.Node, r.Address.String(), "old "+r.BMC.Pinned+"\nnew "+r.BMC.Certificate)
		}
		if r.BMC.HostKey != r.BMC.PinnedHostKey {
			t.Add(r.Node, r.Address.String(), "old SSH host key "+r.BMC.PinnedHostKey+"\nnew SSH host key "+r.BMC.HostKey)
		}
	}
	return t
}

// Learned is the MAC address of a node from its BMC.
type Learned struct {
	Node   string        `json:"node"`
	MAC    inventory.MAC `json:"mac"`
	NIC    string        `json:"nic"`
	Reason string        `json:"reason"`
	Serial string        `json:"serial"`
}

// LearnedTable returns the rows of luna node assign --by bmc.
func LearnedTable(all []Learned) *Table {
	t := &Table{Header: []string{"Node", "MAC", "NIC", "Reason", "Serial number"}}
	for _, l := range all {
		t.Add(l.Node, string(l.MAC), l.NIC, l.Reason, l.Serial)
	}
	return t
}
