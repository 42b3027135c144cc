package installer

import (
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

var (
	firstCard  = network.Card{Name: "eno1", MAC: "52:54:00:00:00:01"}
	secondCard = network.Card{Name: "eno2", MAC: "52:54:00:00:00:02"}
)

// hostWithCards is a machine whose first card is the boot interface.
type hostWithCards struct {
	host.Host
	cards []network.Card
}

func (h hostWithCards) Cards() []network.Card { return h.cards }

func (h hostWithCards) HasCard(mac string) bool {
	return slices.ContainsFunc(h.cards, func(c network.Card) bool { return c.MAC == mac })
}

// slowHost has one boot card, which appears at a time.
type slowHost struct {
	host.Host
	appears time.Time
}

func (slowHost) Cards() []network.Card { return nil }
func (h slowHost) HasCard(mac string) bool {
	return mac == firstCard.MAC && !time.Now().Before(h.appears)
}

func installationOn(p plan.Plan, cards ...network.Card) *installation {
	macs := []net.HardwareAddr{{0x52, 0x54, 0, 0, 0, 1}, {0x52, 0x54, 0, 0, 0, 2}}
	return &installation{cfg: Config{Environment: CompleteInitrd, Boot: Boot{MAC: macs[0], MACs: macs}}, host: hostWithCards{cards: cards}, plan: p}
}

func TestCardOfBootIF(t *testing.T) {
	for _, c := range []struct {
		name, member string
		cards        []network.Card
		want         network.Card
	}{
		{"bond, first cable", "eno2", []network.Card{firstCard, secondCard}, firstCard},
		{"bond, second cable", "eno2", []network.Card{secondCard, firstCard}, firstCard},
		{"the bond names the card in mac", "eno1", []network.Card{firstCard, secondCard}, secondCard},
		{"bond without its first card", "eno2", []network.Card{secondCard}, secondCard},
		{"no bond", "", []network.Card{secondCard, firstCard}, secondCard},
	} {
		p := plan.Plan{Interfaces: []plan.Interface{{Name: "BOOTIF", MAC: firstCard.MAC}}}
		if c.member != "" {
			p.Interfaces = append(p.Interfaces, plan.Interface{Name: "bond0", Members: []string{"BOOTIF", c.member}})
		}
		system, card := installationOn(p, c.cards...).systemNetwork()
		if got := (network.Card{Name: card.Name, MAC: system.Interfaces[0].MAC}); got != c.want {
			t.Errorf("%s: BOOTIF is %v, want %v", c.name, got, c.want)
		}
		if p.Interfaces[0].MAC != firstCard.MAC {
			t.Errorf("%s: the plan of the heads has changed, so each retry would repeat the step", c.name)
		}
	}
}

func TestOnlyTheMachineWritesToDisks(t *testing.T) {
	for name, p := range map[string]plan.Plan{
		"declared disks": {RootType: plan.RootTmpfs, Disks: &plan.Disks{}},
		"partscript":     {RootType: plan.RootScript, PartScript: "mkfs /dev/sda"},
		"prescript":      {RootType: plan.RootTmpfs, PreScript: "wipefs -a /dev/sda"},
	} {
		p.MAC = firstCard.MAC
		if err := installationOn(p, secondCard).checkMachine(t.Context()); err == nil || !strings.Contains(err.Error(), released.OtherCard+secondCard.MAC) {
			t.Errorf("%s without the first card: %v", name, err)
		}
		if err := installationOn(p, secondCard, firstCard).checkMachine(t.Context()); err != nil {
			t.Errorf("%s with both cards: %v", name, err)
		}
	}
	if err := installationOn(plan.Plan{RootType: plan.RootTmpfs, PartScript: "does not run", MAC: firstCard.MAC}, secondCard).checkMachine(t.Context()); err != nil {
		t.Errorf("diskless without the first card: %v", err)
	}
}

func TestThePlanNamesTheMachine(t *testing.T) {
	const other = "52:54:00:00:00:09"
	for name, c := range map[string]struct {
		mac, options string
		delay        time.Duration // of the only card of the machine
		isRefused    bool
	}{
		"own card":                         {mac: firstCard.MAC},
		"slow driver":                      {mac: firstCard.MAC, delay: 20 * time.Second},
		"only the firmware has the driver": {mac: firstCard.MAC, options: "luna.bootmac=" + firstCard.MAC, delay: time.Hour},
		"node without a MAC address":       {},
		"kexec on another machine":         {mac: other, isRefused: true},
		"new MAC address since the boot":   {mac: other, options: "luna.mac=" + firstCard.MAC, isRefused: true},
		"boot from a former card":          {mac: other, options: "luna.bootmac=" + firstCard.MAC, isRefused: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			boot, err := ParseCmdline("root=luna luna.node=a luna.heads=10.0.0.1:7050 " + c.options)
			if err != nil {
				t.Fatal(err)
			}
			in := installation{cfg: Config{Boot: boot, Backoff: 5 * time.Second}, host: slowHost{appears: time.Now().Add(c.delay)}}
			in.plan = plan.Plan{MAC: c.mac, Disks: &plan.Disks{}}
			err = in.checkMachine(t.Context())
			if (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), "no card with the mac "+other) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
