package test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/internal/transcript"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestHardware boots three diskless machines with the small initrd. The last machine has less memory, another BIOS, and no NVMe disk.
func TestHardware(t *testing.T) {
	soak.Only(t, "three emulated machines need minutes")
	d := newDistribution(t, labtest.Recipe{Suite: "trixie", Disk: true}.Tree(t, recipesPage))
	d.build(t)
	ctx := labtest.Context(t, cellTimeout)
	luna(t, d.head, "group", "add", "compute", "-o", "compute", "-N", "cluster")
	for n := 1; n <= 3; n++ {
		config := lab.MachineConfig{Name: nodeName(n), MAC: nodeMAC(n), MemoryMiB: 3072}
		media := map[string]string{"sata": "ide-hd,bus=ide.0,model=Slow", "nvme": "nvme,serial=1"}
		if n == 3 {
			config.MemoryMiB, config.Firmware = 2560, lab.UEFI
			delete(media, "nvme")
		}
		for name, device := range media {
			file := filepath.Join(t.TempDir(), name)
			must(t, errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, 2e9)))
			config.Drives, config.Devices = append(config.Drives, "if=none,format=raw,id="+name+",file="+file), append(config.Devices, device+",drive="+name)
		}
		luna(t, d.head, "node", "add", config.Name, "-g", "compute", "--mac", config.MAC.String())
		machine, err := d.site.Lab.Machine(ctx, config)
		must(t, err)
		_, err = machine.WaitFor(ctx, regexp.MustCompile("the operating system starts"))
		machine.Kill()
		must(t, err)
	}
	var out string
	must(t, site.Until(ctx, time.Minute, "the head has all reports", func() error {
		if out = luna(t, d.head, "node", "hardware"); !strings.Contains(out, "reports of 3 nodes") {
			return errors.New(out)
		}
		return nil
	}))
	t.Log(out)
	transcript.Read(t, "../docs/monitoring.md").Find(t, "Find nodes whose hardware differs", "luna node hardware").Check(t, out)
	for _, want := range []string{"dimms   1 x 3 GiB RAM", "disks   1 x 2 GB QEMU NVMe Ctrl, 1 x 2 GB Slow\n", "cpu     1 x QEMU Virtual CPU"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing", want)
		}
	}
	facts := []string{"bios", "memory", "dimms", "disks", "cards"}
	for _, fact := range facts {
		if !strings.Contains(out, fmt.Sprintf("DIFFERENT %s %s:", nodeName(3), fact)) {
			t.Errorf("the difference of %s is missing", fact)
		}
	}
	if got := strings.Count(out, "DIFFERENT"); got != len(facts) {
		t.Errorf("%d differences, want %d", got, len(facts))
	}
}
