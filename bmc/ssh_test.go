package bmc_test

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/bmc"
)

// sshBMC is an SSH server for one connection. Its shell knows the command "console 1".
type sshBMC struct {
	refuses, onlyInteractive, direct, old bool
}

// start returns the port and the number of received passwords.
func (b sshBMC) start(t *testing.T) (uint16, *atomic.Int32) {
	t.Helper()
	passwords := new(atomic.Int32)
	check := func(_ ssh.ConnMetadata, got []byte) (*ssh.Permissions, error) {
		passwords.Add(1)
		if b.refuses || string(got) != password {
			return nil, errors.New("refused")
		}
		return &ssh.Permissions{}, nil
	}
	config := &ssh.ServerConfig{KeyboardInteractiveCallback: func(m ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
		answers, _ := ask("", "", []string{"Password: "}, []bool{false})
		return check(m, []byte(strings.Join(answers, "")))
	}}
	if !b.onlyInteractive {
		config.PasswordCallback = check
	}
	if b.old {
		config.Config = ssh.Config{KeyExchanges: []string{ssh.InsecureKeyExchangeDH14SHA1}, Ciphers: []string{ssh.InsecureCipherAES128CBC}, MACs: []string{ssh.HMACSHA1}}
	}
	key, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	config.AddHostKey(key)
	l, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go b.serve(l, config)
	return l.Addr().(*net.TCPAddr).AddrPort().Port(), passwords
}

func (b sshBMC) serve(l net.Listener, config *ssh.ServerConfig) {
	conn, err := l.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	_, channels, _, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	for offered := range channels {
		channel, requests, err := offered.Accept()
		if err != nil {
			return
		}
		for r := range requests {
			_ = r.Reply(r.Type != "exec", nil)
			if r.Type == "shell" {
				b.shell(channel)
				return
			}
		}
	}
}

func (b sshBMC) shell(terminal io.ReadWriter) {
	lines, inConsole := bufio.NewReader(terminal), b.direct
	for {
		if !inConsole {
			fmt.Fprint(terminal, "\r\n\x1b[1msystem>\x1b[0m ")
		}
		line, err := lines.ReadString('\r')
		switch {
		case err != nil, line == "leave\r" && b.direct:
			return
		case line == "leave\r":
			inConsole = false
		case inConsole:
			fmt.Fprint(terminal, "the node got "+line)
		case line == "console 1\r":
			inConsole = true
		default:
			fmt.Fprint(terminal, "unknown command")
		}
	}
}

func TestSSHConsole(t *testing.T) {
	t.Parallel()
	const first, second, ambiguous = `,"ConsoleEntryCommand":"console 1"`, `,"ConsoleEntryCommand":"console 2"`, "could belong to another one"
	for name, tt := range map[string]struct {
		sshBMC
		announced, sibling, command, want string
		key                               pinned
		passwords                         int32
	}{
		"own port":             {sshBMC: sshBMC{direct: true}, passwords: 1},
		"announced command":    {announced: first, passwords: 1},
		"two commands":         {announced: second, command: "cd sol; console 1", passwords: 1},
		"old server":           {sshBMC: sshBMC{old: true, onlyInteractive: true}, announced: first, passwords: 1},
		"wrong command":        {command: "vsp", want: "returned to its own shell", passwords: 1},
		"refused":              {sshBMC: sshBMC{refuses: true}, want: "permit SSH for this user", passwords: 1},
		"another key":          {key: "SHA256:other", want: "another certificate"},
		"disabled":             {announced: `,"ServiceEnabled":false`, want: "announces no console"},
		"only a shell":         {announced: `,"SharedWithManagerCLI":true`, want: "announces no console"},
		"blade":                {announced: first, sibling: second, passwords: 1},
		"equal blades":         {announced: first, sibling: first, want: ambiguous},
		"unreadable blade":     {announced: first, sibling: "damaged", want: ambiguous},
		"command of a blade":   {command: "console {system}", sibling: first, passwords: 1},
		"command of any blade": {command: "console 1", sibling: first, want: ambiguous},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port, passwords := tt.start(t)
			const system = `{"SerialConsole":{"SSH":{"ServiceEnabled":true,"Port":%d%s}}}`
			resources := tree{"Systems/1": fmt.Sprintf(system, port, tt.announced), "Systems/2": fmt.Sprintf(system, port, tt.sibling)}
			if tt.sibling != "" {
				resources["Systems"] = `{"Members":[<Systems/1>,<Systems/2>],"Members@odata.count":2}`
			}
			_, to := redfishBMC(t, resources.config())
			to.Redfish.System = "1"
			request := bmc.ConsoleRequest{Guard: tt.key}
			if tt.command != "" {
				request.Route = bmc.SSHRoute{Port: port, Command: tt.command}
			}
			err := useConsole(t.Context(), to, request)
			if tt.want != "" {
				wantError(t, err, tt.want)
			} else if err != nil {
				t.Error(err)
			}
			if got := passwords.Load(); got != tt.passwords {
				t.Errorf("the SSH server got %d passwords, want %d", got, tt.passwords)
			}
		})
	}
}

// useConsole sends a line to the node, and leaves the console. The session must then end.
func useConsole(ctx context.Context, to bmc.Target, request bmc.ConsoleRequest) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var output strings.Builder
	ended := make(chan error, 1)
	request.Output = func(data []byte) { output.Write(data) }
	request.Ended = func(err error) { ended <- err }
	c, err := new(bmc.Consoles).Connect(ctx, to, request)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Send([]byte("hello\rleave\r"))
	select {
	case err = <-ended:
	case <-ctx.Done():
		return ctx.Err()
	}
	if !strings.HasPrefix(output.String(), "the node got hello") {
		return fmt.Errorf("output %q: %w", output.String(), err)
	}
	return nil
}
