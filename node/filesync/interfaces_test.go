package filesync

import (
	"reflect"
	"testing"
)

func TestCompareInterfaces(t *testing.T) {
	n := NodeSetup{Name: "n1", Interfaces: &Interfaces{Cards: []string{"eno2", "enp3s0", "ib0"}, Created: []string{"bond0", "bond0.7"}}}
	const devices = "virtual bond0\ncard eno2\ncard ibp65s0\n2: eno2: <UP> mtu 1500\\    link/ether 52:54:00:00:00:01\\    altname enp3s0\\    altname ens3\n"
	want := Survey{
		Node: "n1", Missing: []string{"ib0"}, Cards: []string{"eno2", "ibp65s0"},
		Present: []string{"eno2", "enp3s0", "bond0"}, Absent: []string{"ib0", "bond0.7"},
	}
	if got := compare(n, devices); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	if got := compare(n, ""); got.IsFinal() || got.Absent != nil {
		t.Errorf("without /sys: got %+v", got)
	}
}
