package test

import (
	"context"
	"fmt"
	"net/netip"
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
// remaining steps are identical.
func bootMachines(t *testing.T, s *site.Site) {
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
			wait(`Luna: ` + node + ` boots compute`)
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
			if m.firmware == lab.BIOS {
				checkNoSecrets(ctx, t, machine, s.Heads[0].Addr, node)
				checkBond(ctx, t, machine)
			}
		})
	}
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
	for _, want := range []string{
		`fd00:60::1/64`, `bond0 +UP +10\.30\.0\.1/16`, `bond0 +UP +` + m.MAC().String(), `bond0.100@bond0 +UP`,
		`Mode: fault-tolerance \(active-backup\)`, `Primary Slave: enp0s1 `, `Polling Interval \(ms\): 50`, `Slave Interface: enp0s1\s`, `Slave Interface: enp0s16\s`,
	} {
		if !regexp.MustCompile(want).MatchString(state) {
			t.Errorf("the bond does not match %s:\n%s", want, state)
		}
	}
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
