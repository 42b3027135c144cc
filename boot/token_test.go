package boot

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// rotated are the secrets of the cluster after a change of the boot key. other are the secrets of another cluster.
var (
	rotated = inventory.Secrets{BootKey: []byte("new key"), PreviousBootKey: secrets.BootKey}
	other   = inventory.Secrets{BootKey: []byte("another")}
)

func TestTicket(t *testing.T) {
	ticket, permanent := NewTicket(secrets, macOne, clock), NewTicket(secrets, macOne, time.Time{})
	if len(ticket) != len(testTicket) {
		t.Errorf("a ticket has %d characters", len(ticket))
	}
	for name, test := range map[string]struct {
		secrets inventory.Secrets
		ticket  string
		at      time.Time
		want    error
	}{
		"fresh":                {secrets, ticket, clock, nil},
		"almost too old":       {secrets, ticket, clock.Add(TicketLife), nil},
		"clocks differ":        {secrets, ticket, clock.Add(-TicketLife), nil},
		"too old":              {secrets, ticket, clock.Add(TicketLife + time.Second), ErrTicketExpired},
		"from the future":      {secrets, ticket, clock.Add(-TicketLife - time.Second), ErrTicketExpired},
		"permanent":            {secrets, permanent, clock.Add(50 * 365 * 24 * time.Hour), nil},
		"after a rotation":     {rotated, ticket, clock, nil},
		"after two":            {inventory.Secrets{BootKey: []byte("newer"), PreviousBootKey: rotated.BootKey}, ticket, clock, ErrTicketWrong},
		"of another cluster":   {other, ticket, clock, ErrTicketWrong},
		"without a key":        {inventory.Secrets{}, ticket, clock, ErrTicketWrong},
		"none":                 {secrets, "", clock, ErrTicketMissing},
		"truncated":            {secrets, ticket[:28], clock, ErrTicketWrong},
		"of another MAC":       {secrets, ticket[:8] + "B" + ticket[9:], clock, ErrTicketWrong},
		"changed to permanent": {secrets, ticket[:10] + permanent[10:15] + ticket[15:], clock, ErrTicketWrong},
		"a token":              {secrets, nodeToken, clock, ErrTicketWrong},
		"masked":               {secrets, masked, clock, ErrTicketWrong},
	} {
		mac, err := CheckTicket(test.secrets, test.ticket, test.at)
		if !errors.Is(err, test.want) || err == nil && mac != macOne {
			t.Errorf("%s: got %s, %v, want %v", name, mac, err, test.want)
		}
	}
	if got := NewTicket(rotated, macOne, clock); got == ticket {
		t.Error("a new ticket is signed with the previous key")
	}
	for _, mac := range []inventory.MAC{"", "x"} {
		if got := NewTicket(secrets, mac, clock); got != "" {
			t.Errorf("machine %q gets the ticket %s", mac, got)
		}
	}
}

func TestToken(t *testing.T) {
	token := Token{NodeToken, 51, 7, 0, ""}
	text := token.String(secrets)
	for name, test := range map[string]struct {
		secrets inventory.Secrets
		token   string
		want    error
	}{
		"good":               {secrets, text, nil},
		"after a rotation":   {rotated, text, nil},
		"of another cluster": {other, text, ErrTokenWrong},
		"without a key":      {inventory.Secrets{}, Token{NodeToken, 51, 7, 0, ""}.String(inventory.Secrets{}), ErrTokenWrong},
		"none":               {secrets, "", ErrTokenMissing},
		"not base64":         {secrets, "?", ErrTokenWrong},
		"truncated":          {secrets, text[:60], ErrTokenWrong},
		"of another node":    {secrets, text[:12] + "A" + text[13:], ErrTokenWrong},
		"of another kind":    {secrets, "AgI" + text[3:], ErrTokenWrong},
	} {
		got, err := ParseToken(test.secrets, test.token)
		if !errors.Is(err, test.want) || err == nil && got != token {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, test.want)
		}
	}
}

// TestTokenOfABoot checks that a token expires at the end of the installation, except for a repetition of the last
// report.
func TestTokenOfABoot(t *testing.T) {
	s := newServer(t)
	finished := func(boots uint64, run string) {
		tx := s.inv.Begin()
		tx.Put(&inventory.Status{Node: 51, Stage: plan.StageSuccess, Run: run, FinishedBoots: boots})
		s.inv = tx.Commit(s.inv.Index + 1)
	}
	expect := func(when, token string, plan, report int) {
		t.Helper()
		if r := s.ask("GET", "/plan?node=node001", fromNode1, token, ""); r.StatusCode != plan {
			t.Errorf("%s: the plan is answered %s, want %d", when, r.Status, plan)
		}
		if r := s.ask("GET", "/artifacts/"+hash("a"), fromNode1, token, ""); r.StatusCode != plan {
			t.Errorf("%s: the artifact is answered %s, want %d", when, r.Status, plan)
		}
		if r := s.ask("POST", "/status?node=node001", fromNode1, token, `{"stage":"install.success","run":"R","number":9}`); r.StatusCode != report {
			t.Errorf("%s: the report is answered %s, want %d", when, r.Status, report)
		}
	}
	expect("during the boot", nodeToken, 200, 204)
	finished(1, "R")
	expect("after the boot", nodeToken, 401, 204)
	finished(1, "")
	expect("during the next boot", nodeToken, 401, 401)
	next := Token{NodeToken, 51, 1, 0, ""}.String(secrets)
	expect("the next boot", next, 200, 204)
	finished(0, "")
	expect("at a head with an older state", next, 200, 204)
	finished(2, "R")
	expect("two boots later", nodeToken, 401, 401)
}

// TestTokenArchive unpacks the archive with cpio, which reads the same format as the kernel.
func TestTokenArchive(t *testing.T) {
	archive := tokenArchive("T0KEN")
	if len(archive)%4 != 0 {
		t.Errorf("the archive has %d bytes: the initrd after it would not be aligned", len(archive))
	}
	cpio, err := exec.LookPath("cpio")
	if err != nil {
		t.Skip("there is no cpio")
	}
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), cpio, "-i", "--quiet")
	cmd.Dir, cmd.Stdin = dir, bytes.NewReader(archive)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("cpio: %v: %s", err, out)
	}
	path := filepath.Join(dir, plan.TokenFile)
	content, err := os.ReadFile(path)
	if err != nil || string(content) != "T0KEN" {
		t.Errorf("the file has %q, %v", content, err)
	}
	if st, err := os.Stat(path); err == nil && st.Mode() != 0o600 {
		t.Errorf("its mode is %s", st.Mode())
	}
}

// TestTokenOfAMachine checks that a head accepts only the tokens of the machine that it knows.
func TestTokenOfAMachine(t *testing.T) {
	s := newServer(t)
	for _, present := range []uint64{0, 7, 9} {
		tx := s.inv.Begin()
		tx.Put(&inventory.Status{Node: 51, Machine: present})
		s.inv = tx.Commit(s.inv.Index + 1)
		n, _ := s.inv.NodeByID(51)
		if got, want := newToken(s.inv, n, macOne), (Token{NodeToken, 51, 0, present, macOne}).String(secrets); got != want {
			t.Errorf("machine %d gets the token %s, want %s", present, got, want)
		}
		for _, machine := range []uint64{0, 7, 9} {
			token := Token{NodeToken, 51, 0, machine, ""}.String(secrets)
			for path, method := range map[string]string{"/plan?node=node001": "GET", "/artifacts/" + hash("a"): "GET", "/status?node=node001": "POST"} {
				r := s.ask(method, path, fromNode1, token, `{"stage":"install.success","run":"R","number":9}`)
				if isRefused := r.StatusCode == 401; isRefused != (machine != present) {
					t.Errorf("the node has machine %d, and %s of machine %d is answered %s", present, path, machine, r.Status)
				}
			}
		}
	}
	if released := 67; len(nodeToken) != released {
		t.Errorf("the token of a first machine has %d characters, but released heads demand %d", len(nodeToken), released)
	}
}

// TestTokenOnAnotherMachine: after a kexec on the wrong machine, a released installer asks with an address from the DHCP range.
// It keeps asking when the heads have forgotten its lease.
func TestTokenOnAnotherMachine(t *testing.T) {
	const withoutLease = "10.30.128.2"
	for _, from := range []string{fromPool, withoutLease} {
		if text := read(t, newServer(t).ask("GET", "/plan?node=node001", from, nodeToken, "")); !strings.Contains(text, ErrTokenElsewhere.Error()) {
			t.Errorf("the answer to %s is %.200s", from, text)
		}
	}
}
