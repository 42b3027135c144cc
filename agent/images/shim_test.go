package images

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/imagetest"
)

func TestBuildWarnsOfLostCA(t *testing.T) {
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	p.osimage.ID = 1
	tx := inventory.Empty().Begin()
	tx.Put(p.osimage)
	tx.Put(&inventory.Group{ID: 2, Name: "g", OSImage: 1})
	id := inventory.ID(2)
	for name, r := range map[string]inventory.HardwareRecord{
		"old":      {Hardware: plan.Hardware{SecureBoot: true, UEFICAs: []string{"2011"}}},
		"both":     {Hardware: plan.Hardware{SecureBoot: true, UEFICAs: []string{"2011", "2023"}}},
		"signer":   {Hardware: plan.Hardware{SecureBoot: true, UEFICAs: []string{"2023 signer"}}},
		"off":      {Hardware: plan.Hardware{UEFICAs: []string{"2011"}}},
		"unknown":  {Hardware: plan.Hardware{SecureBoot: true}},
		"replaced": {Hardware: plan.Hardware{SecureBoot: true, UEFICAs: []string{"2011"}}, MAC: "52:54:00:00:00:01"},
	} {
		id++
		r.Node = id
		tx.Put(&inventory.Node{ID: id, Name: name, Group: 2})
		tx.Put(&r)
	}
	unpacked := tx.Commit(1)
	p.start = unpacked
	build := func(shim string, loses, isRefused bool) inventory.ImageVersion {
		t.Helper()
		imagetest.Write(t, p.osimage.Path, map[string]string{"usr/lib/shim/shimx64.efi.signed": shim})
		p.warnings = nil
		v, err := p.build(t.Context())
		imagetest.Must(t, err)
		got := strings.Join(p.warnings, "\n")
		if strings.Contains(got, "no longer signed under '2011',") != loses || strings.Contains(got, "Secure Boot on old will") != isRefused {
			t.Errorf("want a lost CA: %v, and a refusal: %v; got:\n%s", loses, isRefused, got)
		}
		return v
	}
	publish := func(v inventory.ImageVersion) {
		v.Image = 1
		v.Ready = true
		tx := unpacked.Begin()
		tx.Put(&v)
		p.start = tx.Commit(2)
	}
	newer := imagetest.SignedProgram(t, "2023")
	first := build(imagetest.SignedProgram(t, "2011", "2023"), false, false)

	elsewhere := first // only other heads hold the file
	elsewhere.SecureBoot.Shim.SHA256 = strings.Repeat("a", 64)
	publish(elsewhere)
	build(newer, true, true)

	first.SecureBoot.ShimIssuers = nil // as in format 8
	publish(first)
	second := build(newer, true, true)

	publish(second)
	build(newer, false, true)
}
