package test

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// intelUpdate is a line in the list of iucode_tool.
type intelUpdate struct{ signature, platforms, revision uint32 }

var updateLine = regexp.MustCompile(`sig (\w+), pf_mask (\w+), \S+ rev (\w+)`)

// intelUpdates lets the iucode_tool of the tree verify and list Intel's microcode in the first archive of an initrd.
func (d distribution) intelUpdates(t *testing.T, initrd io.Reader) (all []intelUpdate) {
	t.Helper()
	archive := cpio.NewReader(initrd)
	for name := ""; !strings.HasSuffix(name, "GenuineIntel.bin"); {
		header, err := archive.Next()
		must(t, err)
		name = header.Name
	}
	list := exec.CommandContext(t.Context(), filepath.Join(d.tree, "usr/sbin/iucode_tool"), "--list-all", "-tb", "-")
	list.Stdin = archive
	out, err := list.CombinedOutput()
	if err != nil {
		t.Fatalf("iucode_tool: %v\n%s", err, out)
	}
	number := func(text string) uint32 {
		n, err := strconv.ParseUint(text, 0, 32)
		must(t, err)
		return uint32(n)
	}
	for _, m := range updateLine.FindAllStringSubmatch(string(out), -1) {
		all = append(all, intelUpdate{number(m[1]), number(m[2]), number(m[3])})
	}
	return all
}

// checkEachCPU reduces the small initrd of an unknown machine for each CPU that has an update. No update may be lost.
func (d distribution) checkEachCPU(t *testing.T, small []byte) {
	const tokenSize, limit = 512, 10e6
	initrd := bytes.NewReader(small[tokenSize:])
	cpus := map[string][]intelUpdate{}
	for _, u := range d.intelUpdates(t, initrd) {
		s := u.signature
		for flag := uint32(1); flag <= 0x80; flag <<= 1 {
			if u.platforms&flag != 0 {
				name := microcode.Intel(s>>8&0xf+s>>20&0xff, s>>12&0xf0|s>>4&0xf, s&0xf, flag)
				cpus[name] = append(cpus[name], u)
			}
		}
	}
	var largest int64
	for name, want := range cpus {
		selected, size := microcode.Select(initrd, initrd.Size(), name)
		largest = max(largest, size)
		got := d.intelUpdates(t, selected)
		if slices.ContainsFunc(want, func(u intelUpdate) bool { return !slices.Contains(got, u) }) {
			t.Errorf("%s gets the updates %x, want %x", name, got, want)
		}
	}
	_, amd := microcode.Select(initrd, initrd.Size(), microcode.AMD)
	t.Logf("the small initrd has %.2f MB for all CPUs, %.2f MB for AMD, and at most %.2f MB for %d CPUs of Intel",
		float64(len(small))/1e6, float64(amd)/1e6, float64(largest)/1e6, len(cpus))
	if len(cpus) == 0 || tokenSize+max(largest, amd) > limit {
		t.Error("the small initrd of a known node must have at most 10 MB")
	}
}

// TestChangedCPU boots a node with a CPU of AMD, and then with a Xeon. The prescript of the complete initrd shows the microcode
// that the kernel has unpacked.
func TestChangedCPU(t *testing.T) {
	soak.Only(t, "five boots of an emulated machine need minutes")
	const xeon, restart, starts = "intel-06-ad-01-00", "the CPU has changed", "the operating system starts"
	d := newDistribution(t, labtest.Recipe{Suite: "trixie", Disk: true}.Tree(t, recipesPage))
	d.build(t)
	ctx := labtest.Context(t, cellTimeout)
	config := d.addNode(t, 1, lab.BIOS, "", "")
	event := regexp.MustCompile(`Kernel command line: .* luna\.heads=|has microcode: \w+\.bin;|Initramfs unpacking failed|` + restart + "|" + starts)
	boot := func(cpu string, events ...string) {
		t.Helper()
		config.CPU = cpu
		machine, err := d.site.Lab.Machine(ctx, config)
		must(t, err)
		defer machine.Kill()
		for _, want := range events {
			got, err := machine.WaitFor(ctx, event)
			must(t, err)
			if !regexp.MustCompile(want).MatchString(got) {
				t.Fatalf("the console shows %q, want %q", got, want)
			}
		}
	}
	boot("qemu64", `luna.version=\w+ luna.heads=`, starts)
	must(t, site.Until(ctx, time.Minute, "the head has the report", func() error {
		if out := luna(t, d.head, "node", "hardware"); !strings.Contains(out, "QEMU Virtual CPU") {
			return errors.New(out)
		}
		return nil
	}))
	boot("qemu64,vendor=GenuineIntel,family=6,model=173,stepping=1", "luna.microcode=amd", restart, "luna.microcode="+xeon, starts)

	d.selectCompleteInitrd(t)
	const list = `cd /kernel/x86/microcode; echo "has microcode:" $(for f in *; do if [ -s $f ]; then echo $f; fi; done)";"`
	_, err := d.head.LunaIn(ctx, list, "group", "change", groupName(1), "--prescript")
	must(t, err)
	boot("qemu64", "luna.microcode="+xeon, restart, "luna.microcode=amd", "AuthenticAMD")
}
