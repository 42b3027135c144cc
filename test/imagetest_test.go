package test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestImageTestWithoutIPv4: the virtual node of a group with only IPv6 boots over IPv6, like the real nodes.
func TestImageTestWithoutIPv4(t *testing.T) {
	soak.Only(t, "boots two further machines")
	s, err := site.NewIn(t.Context(), labtest.New(t, "imgtest6"), sitetest.Bin(t), 1, site.Network6)
	imagetest.Must(t, err)
	imagetest.Must(t, s.Mesh(t.Context()))
	withSSH, err := lab.KexecTree(t.Context(), labtest.Log(t))
	imagetest.Must(t, err)
	tree := labtest.CopyTree(t, withSSH)
	imagetest.Must(t, os.Remove(tree+"/etc/systemd/system/multi-user.target.wants/os-ready.service")) // waits for an IPv4 address
	sitetest.AddCompute(t, s, tree, sitetest.KernOpts)
	sitetest.Luna(t, s, "osimage", "pack", "compute")
	sitetest.Luna(t, s, "osimage", "test", "compute", "--firmware", "bios")
	out := sitetest.Luna(t, s, "osimage", "test", "compute", "--check", "getent hosts h1.cluster && ! ip -4 address show scope global | grep inet")
	if !strings.Contains(out, "fd00:30::1/64") {
		t.Errorf("the test has not checked the address:\n%s", out)
	}
}

// BenchmarkImageTest compares the whole command luna osimage test with the time from power-on to the login prompt in the lab.
// Both machines are diskless, and boot the recipe for Debian 13 with BIOS.
func BenchmarkImageTest(b *testing.B) {
	const maxRatio = 1.3
	ctx := b.Context()
	bin, err := site.Bin()
	imagetest.Must(b, err)
	s, err := site.New(ctx, labtest.New(b, "imgbench"), bin, 1)
	imagetest.Must(b, err)
	imagetest.Must(b, s.Mesh(ctx))
	_, err = s.ServeDHCP(ctx)
	imagetest.Must(b, err)
	luna := func(command string) {
		_, err := s.Heads[0].Luna(ctx, strings.Fields(command)...)
		imagetest.Must(b, err)
	}
	luna("osimage add compute -p " + labtest.CopyTree(b, labtest.FirstImageOf(b, recipesPage, "trixie")))
	luna("osimage set compute kernopts=console=ttyS0")
	luna("osimage pack compute")
	luna("group add compute -o compute -N cluster")
	luna("node add node001 -g compute")
	luna("node set node001 mac=" + nodeMAC(1).String())
	var ratios []float64
	for b.Loop() {
		start := time.Now()
		machine, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: "node001", MAC: nodeMAC(1), MemoryMiB: 2560})
		imagetest.Must(b, err)
		_, err = machine.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt("node001")))
		imagetest.Must(b, err)
		boot := time.Since(start).Seconds()
		machine.Kill()
		start = time.Now()
		luna("osimage test compute")
		test := time.Since(start).Seconds()
		b.Logf("lab: %.1f s; test: %.1f s", boot, test)
		ratios = append(ratios, test/boot)
	}
	slices.Sort(ratios)
	ratio := ratios[len(ratios)/2]
	b.ReportMetric(ratio, "ratio")
	if ratio > maxRatio {
		b.Errorf("the test takes %.2f times as long as the boot, want at most %v", ratio, maxRatio)
	}
}
