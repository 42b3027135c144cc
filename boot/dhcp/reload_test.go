package dhcp

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/iana"

	"github.com/clustervision/luna/boot"
)

// unbootable records the machines that a server reports.
type unbootable struct {
	mu    sync.Mutex
	specs []boot.Spec
}

func (u *unbootable) add(_ boot.Machine, s boot.Spec) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.specs = append(u.specs, s)
}

// take returns the reports since the last call.
func (u *unbootable) take() []boot.Spec {
	u.mu.Lock()
	defer u.mu.Unlock()
	specs := u.specs
	u.specs = nil
	return specs
}

// If the full loader lacks the same feature as the ROM, the machine stops loading it after maxReloads attempts.
func TestReloadsAreLimited(t *testing.T) {
	w, reported := newSegment(), &unbootable{}
	c := testConfig(fixture())
	c.Unbootable = reported.add
	s := newServer(c, w.server(), hardware)
	var (
		mu  sync.Mutex
		now = time.Now()
	)
	s.now = func() time.Time {
		mu.Lock()
		defer mu.Unlock()
		return now
	}
	pass := func(d time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		now = now.Add(d)
	}
	run(t, s)
	client := w.client(t, macKnown)
	load := func(features ...byte) string {
		t.Helper()
		lease, err := client.Request(t.Context(), ipxe, option(175, features...))
		if err != nil {
			t.Fatal(err)
		}
		pass(8 * time.Second)
		return lease.ACK.BootFileName
	}
	noHTTP, complete := []byte{0x15, 1, 1, 0x18, 1, 1, 0x27, 1, 1}, []byte{0x13, 1, 1, 0x15, 1, 1, 0x18, 1, 1, 0x27, 1, 1}
	const loader, script = "undionly.kpxe", "http://10.30.0.252:7050/luna?step=boot&ticket="

	for range 2 * maxReloads { // the full loader has all features
		if got := load(noHTTP...); got != loader {
			t.Fatalf("a ROM without HTTP gets %q", got)
		}
		if got := load(complete...); !strings.HasPrefix(got, script) {
			t.Fatalf("the full loader gets %q", got)
		}
	}
	for range maxReloads {
		if got := load(noHTTP...); got != loader {
			t.Fatalf("a ROM without HTTP gets %q", got)
		}
	}
	if specs := reported.take(); len(specs) > 0 {
		t.Errorf("reported without need: %+v", specs)
	}
	if got := load(noHTTP...); !strings.HasPrefix(got, script) {
		t.Errorf("after %d attempts it gets %q", maxReloads, got)
	}
	if specs := reported.take(); len(specs) == 0 || specs[0].Missing != "HTTP" || specs[0].NoLoader {
		t.Errorf("reported: %+v", specs)
	}
	pass(reloadsKept)
	if got := load(noHTTP...); got != loader {
		t.Errorf("later it gets %q", got)
	}
}

func TestMissingLoaderIsReported(t *testing.T) {
	w, reported := newSegment(), &unbootable{}
	c := testConfig(fixture())
	c.Unbootable = reported.add
	start(t, w, c)
	for _, arch := range []iana.Arch{iana.EFI_ARM64, iana.UBOOT_ARM64, iana.EFI_IA32, iana.EFI_X86_64, iana.PPC_OPAL} {
		if _, err := w.client(t, macKnown).Request(t.Context(), pxe(arch)); err != nil {
			t.Fatal(err)
		}
		found := false
		for _, s := range reported.take() {
			found = found || s.NoLoader
		}
		if want := arch != iana.EFI_X86_64 && arch != iana.PPC_OPAL; found != want {
			t.Errorf("%s: reported %v, want %v", arch, found, want)
		}
	}
}
