package bootserver

import (
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// The same hardware must not cause a command at each boot.
func TestHardwareRecord(t *testing.T) {
	const mac = "52:54:00:00:00:01"
	for _, test := range []struct {
		mac   inventory.MAC
		cpus  string
		isNew bool
	}{
		{"", "", true},
		{mac, "amd", false},
		{"52:54:00:00:00:02", "amd", true},
		{mac, "intel-06-55-04-80", true},
	} {
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.HardwareRecord{Node: 1, MAC: test.mac, Microcode: test.cpus})
		n := &inventory.Node{ID: 1}
		n.MAC = mac
		if _, isNew := hardwareRecord(tx.Commit(1), n, plan.Hardware{Microcode: "amd"}); isNew != test.isNew {
			t.Errorf("%+v: got %t", test, isNew)
		}
	}
}

func TestHardwareRecordWithCAs(t *testing.T) {
	tx := inventory.Empty().Begin()
	tx.Put(&inventory.HardwareRecord{Node: 1})
	reported := plan.Hardware{SecureBoot: true, UEFICAs: []string{"CA"}}
	if _, isNew := hardwareRecord(tx.Commit(1), &inventory.Node{ID: 1}, reported); !isNew {
		t.Error("the settings of Secure Boot are not stored")
	}
}
