package test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// bootTimeout limits the boot of a diskless emulated machine, from power-on to the login prompt. A
// second machine runs at the same time.
const bootTimeout = 12 * time.Minute

// TestBootWhileAHeadFails is the main job: emulated machines boot from three heads, of which one fails.
//
// The first machine has UEFI, a bond and a compressed root with a file and accounts. The head that sends its image is killed
// during the download. The machine then boots a second time by kexec, with a tmpfs as its root. Two more machines start after the
// kill, one with a BIOS and one with HTTP boot. They run only as long as their steps differ from those of the first machine.
func TestBootWhileAHeadFails(t *testing.T) {
	t.Parallel()
	tree := labtest.SmallKexecTree(t)
	s := newMesh(t, "boot", 3)
	h1 := s.Heads[0]
	sitetest.AddCompute(t, s, tree, "console=ttyS0 "+lab.FastKernel+" "+lab.LeanSystem)
	luna(t, h1, "node", "add", "-g", "compute", "-n", "node[001-003]")
	for i := range 3 {
		luna(t, h1, "node", "change", nodeName(i+1), "--mac", nodeMAC(i+1).String())
	}
	addBondedGroup(t, h1, nodeName(1))
	luna(t, h1, "group", "set", "bonded", "root=compressed")
	key := addFileAndAccounts(t, h1)
	luna(t, h1, "osimage", "pack", "compute")
	waitForImage(t, s)
	for _, h := range s.Heads { // the kill and checkStages need a download of several seconds
		must(t, h.Limit(t.Context(), 60))
	}

	first := switchOn(t, s, 1, lab.UEFI)
	first.wait(t, `(?s)NBP filename is \S+\.efi\s.*NBP file downloaded successfully`)
	first.wait(t, `Luna: node001 boots compute`)
	first.wait(t, `received the plan`)
	killSender(t, s)
	h := s.Other(nil)

	// One machine runs at a time, because a machine that shares its core needs twice the CPU time.
	t.Run("UEFI", func(t *testing.T) {
		defer first.Kill()
		ctx := labtest.Context(t, bootTimeout)
		first.waitForSystem(t)
		if strings.Contains(first.Console(), "the installation begins again") {
			t.Error("the installation has restarted instead of continuing with another head")
		}
		checkNoSecrets(ctx, t, first.Machine, h.Addr, first.Name())
		checkBond(ctx, t, first.Machine)
		checkRoot(ctx, t, first.Machine, "compressed", "first")
		redeployByKexec(t, h, first.Machine, key, "tmpfs", "second")
		t.Run("kexec into a compressed root", func(t *testing.T) {
			soak.Only(t, "a third boot, whose steps the first two have")
			redeployByKexec(t, h, first.Machine, key, "compressed", "third")
		})
	})
	t.Run("BIOS", func(t *testing.T) {
		m := switchOn(t, s, 2, lab.BIOS)
		m.wait(t, `iPXE .* -- Open Source Network Boot Firmware`)
		m.wait(t, `Luna: node002 boots compute`)
		m.wait(t, `Linux version`)
	})
	t.Run("UEFI HTTP", func(t *testing.T) {
		m := switchOn(t, s, 3, lab.UEFIHTTP)
		m.wait(t, `(?s)URI: http://\S+\.efi\s.*iPXE .* -- Open Source Network Boot Firmware`)
		m.wait(t, `Luna: node003 boots compute`)
	})
}

// bootingMachine is the emulated machine of a node.
type bootingMachine struct {
	*lab.Machine
	number int
	start  time.Time
}

// switchOn starts the machine of a node. The first machine has a second card for the bond.
func switchOn(t *testing.T, s *site.Site, number int, firmware lab.Firmware) bootingMachine {
	t.Helper()
	config := lab.MachineConfig{Name: nodeName(number), MAC: nodeMAC(number), Firmware: firmware, SecondCard: number == 1}
	return bootingMachine{sitetest.SwitchOn(t, s.Lab, config), number, time.Now()}
}

// wait returns the next text on the console that matches a pattern, and logs its time.
func (m bootingMachine) wait(t *testing.T, pattern string) string {
	t.Helper()
	text := sitetest.Wait(t, m.Machine, bootTimeout, pattern)
	lastLine := text[strings.LastIndexByte(text, '\n')+1:]
	t.Logf("%6.1f s, %5.1f s of CPU: %s", time.Since(m.start).Seconds(), m.CPU().Seconds(), strings.TrimSpace(lastLine))
	return text
}

// waitForSystem waits for the login prompt. The system must have the name and the address of the node.
func (m bootingMachine) waitForSystem(t *testing.T) {
	t.Helper()
	checkMatches(t, m.wait(t, `OS-READY.*\n`), fmt.Sprintf(`hostname=%s\.cluster addr=10\.30\.0\.%d/16$`, m.Name(), m.number))
	must(t, m.Send("\n")) // request a new prompt, the first prompt may already be gone
	m.wait(t, lab.LoginPrompt(m.Name()))
}

// killSender kills the head from which the only running node downloads its image, before the download is complete.
func killSender(t *testing.T, s *site.Site) {
	t.Helper()
	const begun = 4 << 20 // bytes; much more than the heads send to each other
	// The two largest artifacts are the image as a tar and as a compressed root.
	imageSize, err := strconv.Atoi(strings.TrimSpace(shell(t, s.Heads[0].Dir(), "stat -c %s artifacts/* | sort -rn | sed -n 2p")))
	must(t, err)
	before := map[*site.Head]int{}
	for _, h := range s.Heads {
		before[h] = sentBytes(t, h)
	}
	var sender *site.Head
	must(t, site.Until(t.Context(), bootTimeout, "a head sends the image", func() error {
		for _, sender = range s.Heads {
			if sentBytes(t, sender)-before[sender] > begun {
				return nil
			}
		}
		return errors.New("the download has not begun")
	}))
	sender.Agent.Kill9()
	sent := sentBytes(t, sender) - before[sender]
	t.Logf("killed %s after %d of %d MiB", sender.Name, sent>>20, imageSize>>20)
	if sent >= imageSize {
		t.Error("the download was complete before the kill, so the test is not valid")
	}
}

// sentBytes returns the counter of the network card of a head.
func sentBytes(t *testing.T, h *site.Head) int {
	t.Helper()
	out, err := h.Command(t.Context(), "awk", `$1 == "eth0:" {print $10}`, "/proc/net/dev").Output()
	must(t, err)
	sent, err := strconv.Atoi(strings.TrimSpace(string(out)))
	must(t, err)
	return sent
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

// checkRoot verifies the kind of the root, and the user and the file of addFileAndAccounts.
func checkRoot(ctx context.Context, t *testing.T, m *lab.Machine, root, boot string) {
	t.Helper()
	out, err := m.Run(ctx, `findmnt -Po FSTYPE /; blkid -p /dev/loop0; stat -c %U:%a /etc/site.conf; runuser -u carol -- sh -c 'id; cat /etc/site.conf'`)
	must(t, err)
	checkMatches(t, out, `carol:640`, `uid=3001\(carol\) gid=3001\(carol\)`, `boot=`+boot)
	if root == "compressed" {
		checkMatches(t, out, `FSTYPE="overlay"`, `TYPE="squashfs"`)
	} else {
		checkMatches(t, out, `FSTYPE="tmpfs"`)
	}
}

// redeployByKexec changes a file, a kernel option and the root, and restarts the node without its firmware.
func redeployByKexec(t *testing.T, h *site.Head, m *lab.Machine, key, root, boot string) {
	t.Helper()
	ctx, node := labtest.Context(t, bootTimeout), m.Name()
	_, err := h.LunaIn(ctx, "boot="+boot+"\n", "file", "set", "/etc/site.conf", "-")
	must(t, err)
	luna(t, h, "file", "promote")
	luna(t, h, "node", "set", node, "kernopts=site.boot="+boot)
	luna(t, h, "group", "set", "bonded", "root="+root)
	_, err = m.Run(ctx, "systemctl start ssh") // the login prompt does not wait for sshd
	must(t, err)
	start, before := time.Now(), m.Console()
	stages := recordStages(ctx, t, h, node)
	out, err := h.Luna(ctx, "node", "redeploy", node, "--force", "--kexec", "-i", key, "--check", "grep site.boot="+boot+" /proc/cmdline")
	t.Logf("redeployed in %.1f s, after %.1f s of CPU in all: %s", time.Since(start).Seconds(), m.CPU().Seconds(), out)
	must(t, err)
	checkMatches(t, out, `^`+node+`: redeployed to version \w+ by kexec$`)
	checkStages(t, stages())
	const firmware = "Start PXE over IPv4"
	if after := m.Console()[len(before):]; !strings.Contains(before, firmware) || strings.Contains(after, firmware) || !strings.Contains(after, "Linux version") {
		t.Errorf("want a new kernel without a start of the firmware, got:\n%s", after)
	}
	_, err = m.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt(node)))
	must(t, err)
	checkNoSecrets(ctx, t, m, h.Addr, node)
	checkBond(ctx, t, m)
	checkRoot(ctx, t, m, root, boot)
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
	// One card is enough for the addresses. The other joins the bond when udev has found it.
	const complete = `ip address show dev bond0.100 | grep fd00:60:: && [ $(grep -cE "(Primary Slave|Slave Interface): enp" /proc/net/bonding/bond0) = 3 ]`
	state, err := m.Run(ctx, `timeout 60 sh -c 'until `+complete+`; do sleep 1; done'; `+
		`ip -brief address; ip -brief link; cat /proc/net/bonding/bond0; grep ^NETWORK_FILE= /run/systemd/netif/links/*`)
	must(t, err)
	checkMatches(t, state,
		`fd00:60::1/64`, `bond0 +UP +10\.30\.0\.1/16`, `bond0 +UP +`+m.MAC().String(), `bond0.100@bond0 +UP`,
		`Mode: fault-tolerance \(active-backup\)`, `Primary Slave: enp0s1 `, `Polling Interval \(ms\): 50`, `Slave Interface: enp0s1\s`, `Slave Interface: enp0s16\s`,
		`NETWORK_FILE=\S+/10-luna-enp0s16\.network`, // although the card now has the MAC address of BOOTIF
	)
}

// stageRecord is a stage reported by `luna node show`.
type stageRecord struct {
	name     string
	percents []float64 // download percentages without repetitions, in order
}

// recordStages polls the stage of a running node on a head, until the node reports the success of its next boot. The returned
// function waits for the end and returns the stages.
func recordStages(ctx context.Context, t *testing.T, h *site.Head, node string) (stages func() []stageRecord) {
	t.Helper()
	var seen []stageRecord
	polling, ctx := errgroup.WithContext(ctx)
	polling.Go(func() error {
		return site.Until(ctx, bootTimeout, node+" reports success", func() error {
			stage, percent, err := h.Stage(ctx, node)
			if err != nil {
				return err
			}
			if len(seen) == 0 && (stage == "install.success" || stage == "node.up") {
				return errors.New("the next boot has not begun")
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
