package test

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// bootTimeout limits the boot of a diskless emulated machine, from power-on to the login prompt. A
// second machine runs at the same time.
const bootTimeout = 12 * time.Minute

// bootMachines boots an emulated machine for each firmware type in parallel. Two machines boot to
// the operating system. The machine with UEFI HTTP boot only runs until the boot script because the
// remaining steps are identical. The UEFI machine has a tmpfs as its root. The BIOS machine has a
// compressed root, and boots a second time by kexec, with the SSH key of addFileAndAccounts.
func bootMachines(t *testing.T, s *site.Site, key string) {
	for _, h := range s.Heads { // checkStages needs a download that is longer than the 2 s between two reports
		must(t, h.Limit(t.Context(), 60))
		t.Cleanup(func() { must(t, h.Limit(context.WithoutCancel(t.Context()), 0)) })
	}
	for number, m := range map[int]struct {
		firmware lab.Firmware
		loads    string // console text after iPXE is loaded
		toOS     bool
	}{
		1: {lab.BIOS, `iPXE .* -- Open Source Network Boot Firmware`, true},
		2: {lab.UEFI, `(?s)NBP filename is \S+\.efi\s.*NBP file downloaded successfully`, true},
		6: {lab.UEFIHTTP, `(?s)URI: http://\S+\.efi\s.*iPXE .* -- Open Source Network Boot Firmware`, false},
	} {
		node := nodeName(number)
		t.Run(m.firmware.String(), func(t *testing.T) {
			t.Parallel()
			image := "compute"
			if m.firmware == lab.BIOS {
				image = "compressed"
				addCompressedImage(t, s.Heads[0], image)
			}
			ctx := labtest.Context(t, bootTimeout)
			start := time.Now()
			machine, err := s.Lab.Machine(ctx, lab.MachineConfig{Name: node, MAC: nodeMAC(number), Firmware: m.firmware, SecondCard: m.firmware == lab.BIOS})
			must(t, err)
			defer machine.Kill()
			wait := func(pattern string) string {
				t.Helper()
				line, err := machine.WaitFor(ctx, regexp.MustCompile(pattern))
				must(t, err)
				t.Logf("%6.1f s, %5.1f s of CPU: %s", time.Since(start).Seconds(), machine.CPU().Seconds(), strings.TrimSpace(line[strings.LastIndexByte(line, '\n')+1:]))
				return line
			}
			wait(m.loads)
			wait(`Luna: ` + node + ` boots ` + image)
			if !m.toOS {
				return
			}
			stages := recordStages(ctx, t, s, node)
			wait(`Linux version`)
			want := fmt.Sprintf(" addr=10.30.0.%d/16", number)
			if line := wait(`OS-READY.*\n`); !strings.Contains(line, "hostname="+node) || !strings.HasSuffix(line, want) {
				t.Errorf("the machine reports %q, want hostname=%s and%s", line, node, want)
			}
			must(t, machine.Send("\n")) // request a new prompt, the first prompt may already be gone
			wait(node + ` login: `)
			checkStages(t, stages())
			checkNoSecrets(ctx, t, machine, s.Heads[0].Addr, node)
			if m.firmware == lab.BIOS {
				checkBond(ctx, t, machine)
				checkCompressedNode(ctx, t, machine, "first")
				redeployByKexec(t, s.Heads[0], machine, key)
			}
		})
	}
}

// addCompressedImage gives the group of addBondedGroup an osimage with sshd, kexec and a compressed root.
func addCompressedImage(t *testing.T, h *site.Head, image string) {
	t.Helper()
	tree, err := lab.KexecTree(t.Context(), labtest.Log(t))
	must(t, err)
	luna(t, h, "osimage", "add", image, "-p", labtest.CopyTree(t, tree))
	luna(t, h, "osimage", "set", image, "kernopts=console=ttyS0")
	luna(t, h, "group", "set", "bonded", "osimage="+image, "root=compressed")
	start := time.Now()
	luna(t, h, "osimage", "pack", image)
	t.Logf("packed in %.1f s", time.Since(start).Seconds())
}

// addFileAndAccounts adds a user, a file of the user, and an SSH key for root. It returns the path of the private key.
func addFileAndAccounts(t *testing.T, h *site.Head) (key string) {
	t.Helper()
	dir := t.TempDir()
	shell(t, dir, "ssh-keygen -q -t ed25519 -N '' -f key; echo boot=first >site.conf")
	key = filepath.Join(dir, "key")
	luna(t, h, "account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
	luna(t, h, "account", "add", "carol", "uid=3001")
	luna(t, h, "file", "add", "/etc/site.conf", filepath.Join(dir, "site.conf"), "--owner", "carol", "--mode", "0640")
	return key
}

// removeFileAndAccounts reverts addFileAndAccounts, so that nodes get the unchanged tree again.
func removeFileAndAccounts(t *testing.T, h *site.Head) {
	t.Helper()
	luna(t, h, "file", "delete", "/etc/site.conf")
	luna(t, h, "account", "delete", "carol")
	luna(t, h, "account", "delete", "root")
}

// checkCompressedNode verifies the root of addCompressedImage, and the user and the file of addFileAndAccounts.
func checkCompressedNode(ctx context.Context, t *testing.T, m *lab.Machine, boot string) {
	t.Helper()
	out, err := m.Run(ctx, `findmnt -Po FSTYPE /; blkid -p /dev/loop0; stat -c %U:%a /etc/site.conf; runuser -u carol -- sh -c 'id; cat /etc/site.conf'`)
	must(t, err)
	checkMatches(t, out, `FSTYPE="overlay"`, `TYPE="squashfs"`, `carol:640`, `uid=3001\(carol\) gid=3001\(carol\)`, `boot=`+boot)
}

// redeployByKexec changes a file and a kernel option, and restarts the node without its firmware.
func redeployByKexec(t *testing.T, h *site.Head, m *lab.Machine, key string) {
	t.Helper()
	ctx, node := labtest.Context(t, bootTimeout), m.Name()
	_, err := h.LunaIn(ctx, "boot=second\n", "file", "set", "/etc/site.conf", "-")
	must(t, err)
	luna(t, h, "node", "set", node, "kernopts=site.boot=second")
	_, err = m.Run(ctx, "systemctl start ssh") // the login prompt does not wait for sshd
	must(t, err)
	start, before := time.Now(), m.Console()
	out, err := h.Luna(ctx, "node", "redeploy", node, "--force", "--kexec", "-i", key, "--check", "grep site.boot=second /proc/cmdline")
	t.Logf("redeployed in %.1f s, after %.1f s of CPU in all: %s", time.Since(start).Seconds(), m.CPU().Seconds(), out)
	must(t, err)
	checkMatches(t, out, `^`+node+`: redeployed to version \w+ by kexec$`)
	if after := m.Console()[len(before):]; !strings.Contains(before, "SeaBIOS") || strings.Contains(after, "SeaBIOS") || !strings.Contains(after, "Linux version") {
		t.Errorf("want a new kernel without a start of the firmware, got:\n%s", after)
	}
	_, err = m.WaitFor(ctx, regexp.MustCompile(node+` login: `))
	must(t, err)
	checkNoSecrets(ctx, t, m, h.Addr, node)
	checkBond(ctx, t, m)
	checkCompressedNode(ctx, t, m, "second")
}

// addBondedGroup moves a node to a new group, whose nodes have a bond of both network cards and a VLAN on the bond. The
// bond has the address of the boot interface.
func addBondedGroup(t *testing.T, h *site.Head, node string) {
	t.Helper()
	luna(t, h, "network", "add", "storage", "-N", "fd00:60::/64")
	luna(t, h, "group", "add", "bonded", "-o", "compute", "-N", "cluster")
	luna(t, h, "group", "set", "bonded", "enp0s16=", "bond0.members=BOOTIF,enp0s16", "bond0.options=miimon=50 primary=BOOTIF", "bond0.mtu=1400", "bond0.100=storage")
	luna(t, h, "node", "change", node, "-g", "bonded")
}

// checkBond verifies the bond and the VLAN of a node in the group of addBondedGroup.
func checkBond(ctx context.Context, t *testing.T, m *lab.Machine) {
	t.Helper()
	state, err := m.Run(ctx, `timeout 60 sh -c 'until ip address show dev bond0.100 | grep fd00:60::; do sleep 1; done'; `+
		`ip -brief address; ip -brief link; cat /proc/net/bonding/bond0`)
	must(t, err)
	checkMatches(t, state,
		`fd00:60::1/64`, `bond0 +UP +10\.30\.0\.1/16`, `bond0 +UP +`+m.MAC().String(), `bond0.100@bond0 +UP`,
		`Mode: fault-tolerance \(active-backup\)`, `Primary Slave: enp0s1 `, `Polling Interval \(ms\): 50`, `Slave Interface: enp0s1\s`, `Slave Interface: enp0s16\s`,
	)
}

// stageRecord is a stage reported by `luna node show`.
type stageRecord struct {
	name     string
	percents []float64 // download percentages without repetitions, in order
}

// recordStages polls the stage of the node on a head until the node reports success. The returned
// function waits for the end and returns the stages.
func recordStages(ctx context.Context, t *testing.T, s *site.Site, node string) (stages func() []stageRecord) {
	t.Helper()
	var seen []stageRecord
	polling, ctx := errgroup.WithContext(ctx)
	polling.Go(func() error {
		return site.Until(ctx, bootTimeout, node+" reports success", func() error {
			stage, percent, err := s.Heads[2].Stage(ctx, node)
			if err != nil {
				return err
			}
			if len(seen) == 0 || seen[len(seen)-1].name != stage {
				seen = append(seen, stageRecord{name: stage})
			}
			last := &seen[len(seen)-1]
			if stage == "install.download" && (len(last.percents) == 0 || last.percents[len(last.percents)-1] != percent) {
				last.percents = append(last.percents, percent)
			}
			if stage != "install.success" {
				return fmt.Errorf("the last stage is %s", stage)
			}
			return nil
		})
	})
	return func() []stageRecord {
		t.Helper()
		must(t, polling.Wait())
		return seen
	}
}

// checkStages verifies the order of the stages and the increasing percentage of the download.
func checkStages(t *testing.T, seen []stageRecord) {
	t.Helper()
	t.Logf("stages in luna node show: %v", seen)
	order := []string{
		"", "boot.address", "boot.request", "install.request", "install.prescript", "install.partscript", "install.download", "install.unpack",
		"install.setnet", "install.postscript", "install.success",
	}
	at, between := -1, 0
	for _, stage := range seen {
		i := slices.Index(order, stage.name)
		if i <= at {
			t.Errorf("stage %q came after %q", stage.name, order[max(0, at)])
		}
		at = i
		if !slices.IsSorted(stage.percents) {
			t.Errorf("the download percentages are not increasing: %v", stage.percents)
		}
		for _, p := range stage.percents {
			if p > 0 && p < 100 {
				between++
			}
		}
	}
	if between == 0 {
		t.Error("no percentage between 0 and 100 was shown")
	}
}

// checkNoSecrets verifies that an unprivileged user on a running node gets no secrets from a head.
// The boot must not leave a ticket or token on the node, not even for root.
func checkNoSecrets(ctx context.Context, t *testing.T, m *lab.Machine, head netip.Addr, node string) {
	t.Helper()
	must(t, m.Send("\n"))
	must(t, m.Login(ctx, "root"))
	for _, test := range []struct{ path, want string }{
		{"/luna?step=discovery&hwdata=" + m.MAC().String(), "403 Forbidden"},
		{"/luna?step=install&node=" + node, "MASKED"},
		{"/luna?step=discovery&hwdata=02:00:00:00:00:66&node=" + node, "403 Forbidden"},
		{"/plan?node=" + node, "401 Unauthorized"},
		{"/artifacts/" + strings.Repeat("0", 64), "401 Unauthorized"},
		{"/torrents/" + strings.Repeat("0", 64) + ".torrent", "401 Unauthorized"},
		{"/scrape", "d5:filesdee"},
	} {
		answer, err := m.Run(ctx, fmt.Sprintf(`setpriv --reuid 65534 --regid 65534 --clear-groups bash -c `+
			`'exec 3<>/dev/tcp/%s/7050; printf "GET %s HTTP/1.0\r\n\r\n" >&3; cat <&3'`, head, test.path))
		must(t, err)
		if !strings.Contains(answer, test.want) || strings.Contains(answer, "luna.token=") {
			t.Errorf("unprivileged request on %s for %s: want an answer with %q, got:\n%s", node, test.path, test.want, answer)
		}
	}
	// A ticket starts with the version and the MAC address of the machine. A token starts with the
	// version, the kind and the ID of the node. The brackets prevent grep from matching the own
	// command line.
	left, err := m.Run(ctx, `! grep -rsl -e AVJUAAA[A] -e AgEAAAAAA[A] /proc/cmdline /run /tmp /var/log /var/lib /var/tmp /etc /root /luna.token`)
	if err != nil {
		t.Errorf("a ticket or a token is left on %s: %s %v", node, left, err)
	}
}
