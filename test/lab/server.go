package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// readyTime limits the wait for a server.
const readyTime = time.Minute

// Ready is the condition for the readiness of a server. The error says what is missing.
type Ready func(*Process) error

// Serve starts a server on the host, and waits until the server is ready. The context limits only the wait. The output goes to the
// same file as with [Host.Start]. A process that has started is returned also with an error.
func (h *Host) Serve(ctx context.Context, processName string, ready Ready, argv ...string) (*Process, error) {
	return h.ServeCommand(ctx, processName, ready, h.Command(context.WithoutCancel(ctx), argv...))
}

// ServeCommand is like Serve, for a command as in [Host.StartCommand].
func (h *Host) ServeCommand(ctx context.Context, processName string, ready Ready, cmd *exec.Cmd) (*Process, error) {
	p, err := h.StartCommand(processName, cmd)
	if err != nil {
		return nil, err
	}
	return p, p.await(ctx, ready)
}

// await waits until a server is ready.
func (p *Process) await(ctx context.Context, ready Ready) error {
	ctx, cancel := context.WithTimeout(ctx, readyTime)
	defer cancel()
	for {
		err := ready(p)
		if err == nil {
			return nil
		}
		select {
		case <-p.done:
			return fmt.Errorf("lab: %s has ended before it was ready; its last lines:\n%s", p.name, tail(p.log, 5))
		case <-ctx.Done():
			return fmt.Errorf("lab: %s is not ready: %w (%w); its last lines:\n%s", p.name, err, ctx.Err(), tail(p.log, 5))
		case <-time.After(20 * time.Millisecond): // poll interval
		}
	}
}

// Listens is the condition that ports of "tcp" or "udp" are open in the network of the server. From then on, the kernel queues
// the requests. The condition sends no packets.
func Listens(protocol string, ports ...int) Ready {
	state := map[string]string{"tcp": "0A", "udp": "07"}[protocol] // listening, and not connected
	return func(p *Process) error {
		if !p.inNetwork() {
			return errors.New("the process is not in its network")
		}
		table := fmt.Sprintf("/proc/%d/net/%s", p.Pid(), protocol)
		v4, err := os.ReadFile(table)
		if err != nil {
			return err
		}
		v6, _ := os.ReadFile(table + "6") // missing in a kernel without IPv6
		for _, port := range ports {
			open := regexp.MustCompile(fmt.Sprintf(":%04X 0+:0000 %s ", port, state))
			if !open.Match(v4) && !open.Match(v6) {
				return fmt.Errorf("%s port %d is closed", protocol, port)
			}
		}
		return nil
	}
}

// inNetwork reports whether the process has entered the namespace. Until then, /proc lists the ports of the real machine.
func (p *Process) inNetwork() bool {
	has, err := os.Stat(fmt.Sprintf("/proc/%d/ns/net", p.Pid()))
	if err != nil {
		return false
	}
	want, err := os.Stat(filepath.Join(namespaces, p.namespace))
	return err == nil && os.SameFile(has, want)
}

// Accepts is the condition that a Unix socket accepts connections. The file alone can be from a killed server.
func Accepts(socket string) Ready {
	return func(*Process) error {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

// AnswersHTTP is the condition that an HTTP server answers at a Unix socket. The request reaches no handler.
func AnswersHTTP(socket string) Ready {
	return func(*Process) error {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
			return err
		}
		if _, err := conn.Write([]byte("OPTIONS * HTTP/1.0\r\n\r\n")); err != nil {
			return err
		}
		_, err = conn.Read(make([]byte, 512))
		return err
	}
}

// logs is the condition that the output of the server has a text. The log must not have the output of an earlier process.
func logs(text string) Ready {
	return func(p *Process) error {
		output, err := os.ReadFile(p.log)
		if err == nil && !strings.Contains(string(output), text) {
			return fmt.Errorf("the log lacks %q", text)
		}
		return err
	}
}
