package images

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
)

func inventoryWith(format int, records ...any) *inventory.Inventory {
	tx := inventory.Empty().Begin()
	tx.Enter(format, time.Now())
	for _, r := range records {
		tx.Put(r)
	}
	return tx.Commit(1)
}

// builderWithRPM returns a builder whose rpm prints another version in each run.
func builderWithRPM(t *testing.T, format int) *builder {
	imagetest.NeedRoot(t)
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	p.mesh.Config.DataDir = t.TempDir()
	p.start = inventoryWith(format)
	imagetest.AddProgram(t, p.osimage.Path, "sh")
	const script = "#!/bin/sh\nread name </db; read version </proc/sys/kernel/random/uuid; printf 'installed\\t%s\\t%s\\tall\\n' $name $version"
	imagetest.Must(t, os.WriteFile(p.osimage.Path+"/bin/rpm", []byte(script), 0o755))
	imagetest.Write(t, p.osimage.Path, map[string]string{"db": "a\n", "etc/motd": ""})
	return p
}

func TestPackageListIsAStep(t *testing.T) {
	p := builderWithRPM(t, inventory.FormatVersion)
	first := p.packageList(t.Context())
	imagetest.Write(t, p.osimage.Path, map[string]string{"etc/motd": "hello"})
	if got := p.packageList(t.Context()); got != first || got == "" {
		t.Errorf("after an unrelated change, the list is %q, want %q. Warnings: %q", got, first, p.warnings)
	}
	imagetest.Write(t, p.osimage.Path, map[string]string{"db": "b\n"})
	if got := p.packageList(t.Context()); got == first || got == "" {
		t.Errorf("after a change of the database, the list is %q. Warnings: %q", got, p.warnings)
	}
}

func TestDefaultsOfDiff(t *testing.T) {
	for _, c := range []struct {
		name, promoted, rolledBack, replicating string
		want                                    string // FROM and TO; empty for a refusal
	}{
		{name: "nothing is promoted", want: "cd"},
		{name: "a draft", promoted: "a", want: "ad"},
		{name: "the newest version is promoted", promoted: "abd", want: "bd"},
		{name: "nodes boot another version", promoted: "acd", replicating: "d", want: "cd"},
		{name: "after a rollback", promoted: "bc", rolledBack: "d", want: "bc"},
		{name: "after a rollback to the first version", promoted: "a", rolledBack: "b,c,d", want: "da"},
		{name: "all are rolled back", rolledBack: "a,b,c,d"},
	} {
		image := &inventory.OSImage{ID: 1, Name: "compute"}
		image.RolledBack = c.rolledBack
		for _, id := range c.promoted {
			image.Promoted = append(image.Promoted, inventory.Promotion{Version: string(id)})
		}
		records := []any{image}
		for i, id := range []string{"a", "b", "c", "d"} {
			v := &inventory.ImageVersion{ID: id, Image: image.ID, Ready: id != c.replicating}
			v.Serial = uint64(i + 1)
			records = append(records, v)
		}
		got := ""
		from, to, err := versionsToCompare(inventoryWith(inventory.FormatVersion, records...), "compute", "", "")
		if !errors.Is(err, inventory.ErrRefused) {
			imagetest.Must(t, err)
			got = from.ID + to.ID
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestChangedPackagesOfOneName(t *testing.T) {
	before, err := pkglist.Parse("glibc\t2\ti686\nglibc\t2\tx86_64\nkernel\t1\tx86_64\nkernel\t2\tx86_64\n")
	imagetest.Must(t, err)
	after, err := pkglist.Parse("glibc\t2\tx86_64\nkernel\t2\tx86_64\nkernel\t3\tx86_64\n")
	imagetest.Must(t, err)
	want := []api.PackageChange{
		{Name: "glibc", Arch: "i686", From: []string{"2"}, To: []string{}},
		{Name: "kernel", Arch: "x86_64", From: []string{"1", "2"}, To: []string{"2", "3"}},
	}
	if diff := cmp.Diff(want, changedPackages(before, after)); diff != "" {
		t.Error(diff)
	}
}
