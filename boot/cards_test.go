package boot

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

const macOther = inventory.MAC("52:54:00:00:01:01")

// withOtherCard returns the fixture with a second boot card for node001.
func withOtherCard() (*inventory.Inventory, *inventory.Node) {
	tx := fixture().Begin()
	old, _ := tx.Node("node001")
	n := *old
	n.OtherMACs = []inventory.MAC{macOther}
	tx.Put(&n)
	return tx.Commit(2), &n
}

func TestEachCardBootsTheNode(t *testing.T) {
	inv, n := withOtherCard()
	head, _ := inv.Head("h1")
	network, _ := inv.Network("cluster")
	want := Decide(inv, head, nil, Machine{MAC: macOne, Network: network.ID})
	if got := Decide(inv, head, nil, Machine{MAC: macOther, Network: network.ID}); got != want || !got.Address.IsValid() {
		t.Errorf("the other card gets %+v, and the first one %+v", got, want)
	}
	for _, card := range n.MACs() {
		words := strings.Fields(Site{Inventory: inv}.BootScript(n, NewTicket(secrets, card, time.Time{})))
		if !slices.Contains(words, "luna.mac="+string(macOne)) || !slices.Contains(words, "luna.macs="+string(macOne+","+macOther)) {
			t.Errorf("the script for %s does not name the cards: %s", card, words)
		}
		if got := slices.Contains(words, "luna.bootmac="+string(macOther)); got != (card == macOther) {
			t.Errorf("the script for %s prefers the wrong card: %s", card, words)
		}
	}
}

// A further card changes nothing in a running system, so it must not ask for a restart or a reinstallation.
func TestOtherCardIsNoSetting(t *testing.T) {
	inv, n := withOtherCard()
	plain, _ := fixture().Node("node001")
	if got, want := OutlineOf(inv, n).Script(), OutlineOf(fixture(), plain).Script(); got != want {
		t.Errorf("the outline has changed:\n%s\nwant:\n%s", got, want)
	}
}

var tokenPattern = regexp.MustCompile(`Ag[EI][\w-]{64,}`)

// tokensOf returns the tokens that a machine gets over a card, by their way to the machine.
func (s *server) tokensOf(t *testing.T, card inventory.MAC) map[string]string {
	t.Helper()
	initrd := "boot/" + versionA + "/initrd/" + ticketOf(card)
	byTFTP, err := signedFiles{s.Handler}.openKernel(initrd, "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer byTFTP.Close()
	archive, err := io.ReadAll(byTFTP)
	if err != nil {
		t.Fatal(err)
	}
	tokens := map[string]string{
		"TFTP": string(archive),
		"HTTP": read(t, s.ask("GET", "/"+initrd, fromNode1, "", "")),
	}
	for way, text := range tokens {
		tokens[way] = tokenPattern.FindString(text)
		if tokens[way] == "" {
			t.Fatalf("%s has no token: %q", way, text)
		}
	}
	return tokens
}

// setOtherCards gives node001 further cards.
func (s *server) setOtherCards(cards ...inventory.MAC) {
	tx := s.inv.Begin()
	old, _ := tx.Node("node001")
	n := *old
	n.OtherMACs = cards
	tx.Put(&n)
	s.inv = tx.Commit(s.inv.Index + 1)
}

// A token is valid while the node has the card from which the machine has booted. Another head has issued the tokens.
func TestTokenOfACard(t *testing.T) {
	const macThird = inventory.MAC("52:54:00:00:02:01")
	for _, machine := range []uint64{0, 7} {
		issuer, s := newServer(t), newServer(t)
		tx := issuer.inv.Begin()
		tx.Enter(inventory.FormatVersion, time.Time{})
		tx.Put(&inventory.Status{Node: 51, Machine: machine})
		issuer.inv = tx.Commit(2)
		s.inv = issuer.inv
		issuer.setOtherCards(macOther, macThird)
		tokens := map[inventory.MAC]map[string]string{}
		for _, card := range []inventory.MAC{macOne, macOther, macThird} {
			tokens[card] = issuer.tokensOf(t, card)
		}
		for _, cards := range [][]inventory.MAC{{macOther, macThird}, {macThird}, {macOther, macThird}, nil, {macOther}} {
			s.setOtherCards(cards...)
			for card, byWay := range tokens {
				stays := card == macOne || slices.Contains(cards, card)
				for way, token := range byWay {
					for path, method := range map[string]string{"/plan?node=node001": "GET", "/artifacts/" + hash("a"): "GET", "/status?node=node001": "POST"} {
						r := s.ask(method, path, fromNode1, token, `{"stage":"install.success","run":"R","number":9}`)
						if isAccepted := r.StatusCode/100 == 2; isAccepted != stays {
							t.Errorf("machine %d with %v: %s with the token of %s (%s) is answered %s", machine, cards, path, card, way, r.Status)
						}
					}
				}
			}
		}
	}
}

// Each token ends with its card, whatever the number of the machine says. Heads before format 10 know no token with a card.
func TestEachTokenNamesItsCard(t *testing.T) {
	s := newServer(t)
	n, _ := s.inv.Node("node001")
	kexec, err := KexecOf(Site{Inventory: s.inv}, n)
	if err != nil {
		t.Fatal(err)
	}
	tokens := s.tokensOf(t, macOne)
	tokens["kexec"] = tokenPattern.FindString(string(kexec.Token))
	moved := *n
	moved.MAC = macOther
	tx := s.inv.Begin()
	tx.Put(&moved)
	s.inv = tx.Commit(3)
	for way, text := range tokens {
		if token, err := ParseToken(secrets, text); err != nil || token.Card != macOne {
			t.Errorf("%s: the token names the card %q (%v)", way, token.Card, err)
		}
		if answer := read(t, s.ask("GET", "/plan?node=node001", fromNode1, text, "")); !strings.Contains(answer, ErrTokenCard.Error()) {
			t.Errorf("%s: after a new MAC address, the answer is %.100s", way, answer)
		}
	}
}

// The installer compares the MAC address in the plan with the cards that the kernel and the firmware have seen.
func TestPlanAndScriptNameTheCard(t *testing.T) {
	tx := fixture().Begin()
	old, _ := tx.Node("node001")
	n := *old
	n.Interfaces = nil // the installer asks DHCP on all cards
	tx.Put(&n)
	s := Site{Inventory: tx.Commit(2)}
	if p, err := s.Plan(&n, ""); err != nil || p.MAC != string(macOne) {
		t.Errorf("the plan names the card %q: %v", p.MAC, err)
	}
	if script := s.BootScript(&n, ticketOf(macOne)); !strings.Contains(script, " luna.bootmac="+string(macOne)) {
		t.Errorf("the script does not name the card of the firmware: %s", script)
	}
	if k, err := KexecOf(s, &n); err != nil || strings.Contains(k.Args, "luna.bootmac") {
		t.Errorf("a kexec proves no card, but has the options %q: %v", k.Args, err)
	}
	if o := OutlineOf(s.Inventory, &n); o.Plan.MAC != "" || strings.Contains(o.Args, "luna.bootmac") {
		t.Errorf("the digests of the settings would differ from those of older heads: %q, %s", o.Plan.MAC, o.Args)
	}
}

func TestKexecWithoutAMACAddress(t *testing.T) {
	for installedOn, isRefused := range map[inventory.MAC]bool{"": false, macOne: true} {
		tx := fixture().Begin()
		n, _ := tx.Node("node003")
		tx.Put(&inventory.Status{Node: n.ID, Disks: inventory.DiskStatus{MAC: installedOn}})
		if _, err := KexecOf(Site{Inventory: tx.Commit(2)}, n); (err != nil) != isRefused {
			t.Errorf("after an installation on %q: %v", installedOn, err)
		}
	}
}
