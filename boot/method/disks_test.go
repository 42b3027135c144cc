package method

import (
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestKeepsData(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*site)
		want   bool
	}{
		{"no disks", func(*site) {}, false},
		{"scratch", func(s *site) { s.group.Disks = new("- partitions: [{mount: /scratch}]") }, false},
		{"preserved", func(s *site) {
			s.group.Disks = new("- partitions: [{mount: /tmp, size: 1G}, {mount: /data, keep: true}]")
		}, true},
		{"root=disk", func(s *site) { s.group.Root = new("disk") }, true},
		{"localboot", func(s *site) { s.node.LocalBoot = true }, true},
		{"installed in an earlier group", func(s *site) { s.status.Disks.Bootable = true }, true},
	} {
		s := newSite()
		tt.change(s)
		tx := inventory.Empty().Begin()
		tx.Put(&s.group)
		tx.Put(&s.node)
		tx.Put(&s.status)
		if got := KeepsData(tx.Commit(1), &s.node); got != tt.want {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
}
