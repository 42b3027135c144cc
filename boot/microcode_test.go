package boot

import (
	"archive/zip"
	"bytes"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/inventory"
)

func TestMicrocodeInScripts(t *testing.T) {
	for name, test := range map[string]struct {
		mac          inventory.MAC
		cpus, option string
		selects      bool
	}{
		"known":             {macOne, "amd", "", true},
		"new MAC address":   {macNew, "amd", "", false},
		"old report":        {"", "", "", false},
		"invalid report":    {macOne, "amd init=/bin/sh", "", false},
		"long command line": {macOne, "amd", "x", false},
	} {
		s := newSignedServer(t)
		n := *mustNode(t, s.inv, "node001")
		before, _ := KexecOf(Site{Inventory: s.inv}, &n)
		n.KernOpts = strings.Repeat(test.option, maxCmdline-grubCmdline-len(before.Args)-1)
		s.put(&n)
		s.put(&inventory.HardwareRecord{Node: n.ID, MAC: test.mac, Microcode: test.cpus})
		site := Site{Inventory: s.inv}
		if k, err := KexecOf(site, &n); err != nil || strings.Contains(k.Args, "luna.microcode=amd") != test.selects {
			t.Errorf("%s: kexec has %q: %v", name, k.Args, err)
		}
		for _, script := range []string{site.BootScript(&n, testTicket), s.bootScript(macOne, "")} {
			if !strings.Contains(script, "vmlinuz") || strings.Contains(script, "?cpu=amd") != test.selects || strings.Contains(script, "luna.microcode=amd") != test.selects {
				t.Errorf("%s: the script is\n%s", name, script)
			}
		}
		if got := read(t, s.ask("GET", "/plan?node=node001", fromNode1, nodeToken, "")); test.selects && !strings.Contains(got, `"microcode":"amd"`) {
			t.Errorf("%s: the plan is %s", name, got)
		}
	}
}

// Only the URL selects the microcode, for both initrds, by HTTP and by TFTP.
func TestMicrocodeInInitrds(t *testing.T) {
	const update = "the update of AMD"
	var early, small bytes.Buffer
	archive := cpio.NewWriter(&early)
	_ = archive.WriteHeader(&cpio.Header{Name: "kernel/x86/microcode/AuthenticAMD.bin", Size: int64(len(update))})
	_, _ = archive.Write([]byte(update))
	_ = archive.Close()
	parts := zip.NewWriter(&small)
	for name, content := range map[string]string{"base": "small", "microcode": early.String(), "drivers": "1af4:\n"} {
		entry, _ := parts.CreateHeader(&zip.FileHeader{Name: name})
		_, _ = entry.Write([]byte(content))
	}
	_ = parts.Close()
	s := newSignedServer(t)
	s.version(versionA, func(v *inventory.ImageVersion) {
		v.Initrd = s.file("4", early.String()+"complete")
		v.SmallInitrd = s.file("5", small.String())
	})
	for card, end := range map[string]string{"": "complete", "01:1a:f4:10:00": "small"} {
		for cpus, want := range map[string]bool{"": true, "amd": true, "invalid": true, "intel-06-55-04-80": false} {
			query := script{SmallInitrd: true, Microcode: cpus}.InitrdQuery(card)
			got := s.get("boot/"+versionA+"/initrd/"+ticketOf(macOne)+query, fromNode1)
			if !strings.Contains(got, end+"\x00") || strings.Contains(got, update) != want {
				t.Errorf("%s: got %q", query, got)
			}
		}
	}
}
