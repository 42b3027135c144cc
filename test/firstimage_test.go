package test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestFirstImageBoots verifies that a machine boots from the example image in docs/first-image.md.
// Root can log in on the console with the password, and the machine has the correct address.
func TestFirstImageBoots(t *testing.T) {
	if os.Getenv("LUNA_SOAK") == "" {
		t.Skip("an emulated machine needs minutes to unpack 700 MB; run make soak")
	}
	t.Run("Debian12", func(t *testing.T) { bootFirstImage(t, "bookworm", "") })
	// With a script, the small initrd starts the complete initrd.
	t.Run("Debian13", func(t *testing.T) { bootFirstImage(t, "trixie", `echo "postscript of $NODE" >/sysroot/etc/motd`) })
}

func bootFirstImage(t *testing.T, suite, postscript string) {
	tree := labtest.FirstImageOf(t, "../docs/first-image.md", suite)
	s := newMesh(t, "firstimage", 1)
	h := s.Heads[0]
	_, err := s.ServeDHCP(t.Context())
	must(t, err)
	addGroup(t, h, tree)
	if postscript != "" {
		_, err := h.LunaIn(t.Context(), postscript, "group", "change", "compute", "--postscript")
		must(t, err)
	}
	luna(t, h, "node", "add", "-g", "compute", "-n", nodeName(1))
	luna(t, h, "node", "change", nodeName(1), "--mac", nodeMAC(1).String())
	// On a busy host, systemd would give up the serial port after 90 seconds, and show no login prompt.
	luna(t, h, "osimage", "change", "compute", "--kernopts", "console=ttyS0 systemd.default_device_timeout_sec=1800")
	luna(t, h, "osimage", "pack", "compute")

	ctx := labtest.Context(t, 40*time.Minute)
	machine, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: nodeName(1), MAC: nodeMAC(1), MemoryMiB: 2560, Life: 40 * time.Minute})
	must(t, err)
	defer machine.Kill()
	for _, dialog := range [][2]string{{nodeName(1) + ` login: `, "root\n"}, {`Password: `, labtest.FirstImagePassword + "\n"}} {
		_, err := machine.WaitFor(ctx, regexp.MustCompile(dialog[0]))
		must(t, err)
		must(t, machine.Send(dialog[1]))
	}
	_, err = machine.WaitFor(ctx, regexp.MustCompile(`root@`+nodeName(1)+`:~# `))
	must(t, err)
	// The network and sshd may need longer than the login prompt.
	out, err := machine.Run(ctx, "until systemctl is-active ssh networking; do sleep 1; done; cat /etc/motd; ip -4 -brief address; ping -c 1 "+h.Addr.String())
	must(t, err)
	if postscript != "" && !strings.Contains(out, "postscript of "+nodeName(1)) {
		t.Errorf("the postscript did not run:\n%s", out)
	}
	if !strings.Contains(out, " 10.30.0.1/16") {
		t.Errorf("the machine does not have the address 10.30.0.1:\n%s", out)
	}
}
