package bmc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

// Luna types the command for a console into the shell of the BMC, because not all BMCs execute a command from the SSH request.
// If the prompt of this shell returns, the console has ended.

const (
	// promptPause is the silence after which the last line can be a prompt.
	promptPause = 300 * time.Millisecond
	// entryTime is the time in which the end of a console counts as a failure to connect.
	entryTime = time.Second
	// distinctPrompt is the length from which a prompt also counts behind other text.
	distinctPrompt = 6
	// maxTail limits the output in which Luna searches the prompt, and maxEarly the output during entryTime. Both are in bytes.
	maxTail  = 512
	maxEarly = 64 << 10
	// maxInputs limits the waiting calls of Send.
	maxInputs = 64
)

var (
	promptEnd       = regexp.MustCompile(`[>#$%]$`)
	controlSequence = regexp.MustCompile("\x1b\\[[0-?]*[ -/]*[@-~]")
	errPrompt       = errors.New("the BMC has returned to its own shell")
)

// SSHConsole is a connection to the serial port of a machine through the SSH server of its BMC.
type SSHConsole struct {
	client        *ssh.Client
	input, output chan []byte
	closed        atomic.Bool
	done          chan struct{}

	// Only the receiver of output uses the following fields.
	tail   []byte // end of the output
	prompt string // of the shell of the BMC; "" without a command
}

func openSSH(ctx context.Context, host netip.Addr, l Login, r ConsoleRequest) (Serial, error) {
	c := &SSHConsole{input: make(chan []byte, maxInputs), output: make(chan []byte), done: make(chan struct{})}
	addr := netip.AddrPortFrom(host, r.Route.Port)
	err := r.Guard.Login(ctx, l, func() (err error) {
		c.client, err = dialSSH(ctx, addr, l, r.Guard)
		return err
	})
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, c.Close)
	early, err := c.enter(r.Route.Command)
	if !stop() {
		err = errors.New("the BMC has not shown a prompt or the console in time")
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("SSH to %s: %w (last output: %q): check the console_command of the bmcsetup, and end other console sessions", addr, err, plainText(c.tail))
	}
	if len(early) > 0 {
		r.Output(early)
	}
	go func() { // ends with the connection
		err := c.receive(nil, r.Output, c.inShell)
		if c.end() {
			r.Ended(err)
		}
	}()
	return c, nil
}

// enter opens the console, and returns its first output. The output of a failed attempt must not displace recorded lines.
func (c *SSHConsole) enter(command string) (early []byte, _ error) {
	if err := c.startShell(); err != nil {
		return nil, fmt.Errorf("the BMC refuses a terminal: %s", printable(err.Error()))
	}
	for line := range strings.FieldsFuncSeq(command, func(r rune) bool { return r == ';' }) {
		if err := c.receive(nil, func([]byte) {}, promptEnd.MatchString); !errors.Is(err, errPrompt) {
			return nil, err
		}
		c.prompt = c.lastLine()
		c.tail = nil
		c.Send([]byte(strings.TrimSpace(line) + "\r"))
	}
	err := c.receive(time.After(entryTime), func(data []byte) { early = tail(append(early, data...), maxEarly) }, c.inShell)
	return early, err
}

// startShell connects input and output with a terminal of the BMC.
func (c *SSHConsole) startShell() error {
	s, err := c.client.NewSession()
	if err != nil {
		return err
	}
	in, _ := s.StdinPipe() // both calls fail only after the start
	out, _ := s.StdoutPipe()
	if err := s.RequestPty("vt100", 24, 80, nil); err != nil {
		return err
	}
	go c.write(in)
	go c.read(out)
	return s.Shell()
}

func (c *SSHConsole) write(to io.Writer) {
	for {
		select {
		case data := <-c.input:
			_, _ = to.Write(data) // read notices the end of the connection
		case <-c.done:
			return
		}
	}
}

func (c *SSHConsole) read(from io.Reader) {
	defer close(c.output)
	buffer := make([]byte, maxPacket)
	for {
		n, err := from.Read(buffer)
		if n == 0 && err != nil {
			return
		}
		select {
		case c.output <- bytes.Clone(buffer[:n]):
		case <-c.done:
			return
		}
	}
}

// receive passes output on until a time. The error is errPrompt if the output pauses at a prompt.
func (c *SSHConsole) receive(until <-chan time.Time, output func([]byte), isPrompt func(line string) bool) error {
	pause := time.NewTimer(promptPause)
	defer pause.Stop()
	for {
		select {
		case data, open := <-c.output:
			if !open {
				return errors.New("the SSH connection with the BMC has ended")
			}
			c.tail = tail(append(c.tail, data...), maxTail)
			output(data)
			pause.Reset(promptPause)
		case <-pause.C:
			if isPrompt(c.lastLine()) {
				return errPrompt
			}
		case <-until:
			return nil
		}
	}
}

// inShell reports whether a line has the prompt of the BMC.
func (c *SSHConsole) inShell(line string) bool {
	if len(c.prompt) >= distinctPrompt {
		return strings.HasSuffix(line, c.prompt)
	}
	return c.prompt != "" && line == c.prompt
}

func (c *SSHConsole) lastLine() string {
	return plainText(c.tail[bytes.LastIndexAny(c.tail, "\r\n")+1:])
}

// plainText returns the printable end of the output of a terminal.
func plainText(output []byte) string {
	return printable(string(tail(controlSequence.ReplaceAll(output, nil), maxText)))
}

// Send takes input for the machine, and returns the number of accepted bytes.
func (c *SSHConsole) Send(input []byte) int {
	input = input[:min(len(input), maxBuffered)]
	select {
	case c.input <- bytes.Clone(input):
		return len(input)
	default:
		return 0
	}
}

// Close ends the connection.
func (c *SSHConsole) Close() { c.end() }

// Closed reports whether the connection has ended.
func (c *SSHConsole) Closed() bool { return c.closed.Load() }

// end closes the connection, and reports whether the connection was open.
func (c *SSHConsole) end() bool {
	if c.closed.Swap(true) {
		return false
	}
	close(c.done)
	c.client.Close()
	return true
}
