package bmc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	tickInterval = 100 * time.Millisecond
	maxPacket    = 2048 // bytes
)

// Consoles receives the packets of all consoles in one goroutine, because a head can have thousands of consoles.
type Consoles struct {
	// epoll is an epoll instance with the sockets of all consoles. As a file, epoll is in the epoll instance of the Go
	// runtime, so that waiting blocks no thread.
	epoll *os.File
	fd    int // of epoll

	mu   sync.Mutex
	last int32
	open map[int32]*Console
	// abandoned has the sessions that have ended without contact to their BMC. Such a session blocks the serial port until its
	// timeout.
	abandoned map[netip.AddrPort]uint32
}

// NewConsoles returns a Consoles. The caller must call Run.
func NewConsoles() (*Consoles, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err == nil {
		err = unix.SetNonblock(fd, true)
	}
	if err != nil {
		return nil, fmt.Errorf("create an epoll instance: %w", err)
	}
	return &Consoles{epoll: os.NewFile(uintptr(fd), "epoll"), fd: fd, open: map[int32]*Console{}, abandoned: map[netip.AddrPort]uint32{}}, nil
}

// Open connects to the serial port of a machine. With take, Open ends the session of another client. Run calls output
// with the data of the machine, and ended after the end of the session, except after [Console.Close]. Both functions
// must not block, and must not keep the data.
func (a *Consoles) Open(ctx context.Context, t Target, take bool, output func([]byte), ended func(error)) (*Console, error) {
	s, _, err := connect(ctx, t, openConsole)
	if err != nil {
		return nil, err
	}
	return a.attach(ctx, s, take, output, ended)
}

// attach makes a console of a session. After an error, the session is closed.
func (a *Consoles) attach(ctx context.Context, s *session, take bool, output func([]byte), ended func(error)) (*Console, error) {
	a.mu.Lock()
	own, exists := a.abandoned[s.addr()]
	a.mu.Unlock()
	if err := s.activate(ctx, take || exists && s.owner(ctx) == own); err != nil {
		s.close()
		return nil, err
	}
	now := time.Now()
	c := &Console{session: s, owner: s.owner(ctx), output: output, ended: ended, all: a, heard: now, alive: now, packet: []byte{}}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := a.add(c); err != nil {
		s.close()
		return nil, err
	}
	// The first packet is empty. Some BMCs compare its number with the last packet of the previous session, and ignore
	// the data of a packet with the same number.
	c.start()
	return c, nil
}

func (a *Consoles) add(c *Console) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil {
		return errors.New("the head is stopping")
	}
	a.last++
	c.id = a.last
	var failed error
	err := c.session.control(func(fd int) {
		failed = unix.EpollCtl(a.fd, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: c.id})
	})
	if err = errors.Join(err, failed); err != nil {
		return fmt.Errorf("wait for packets of %s: %w", c.session.addr(), err)
	}
	a.open[c.id] = c
	delete(a.abandoned, c.session.addr())
	return nil
}

// abandon lets the next Open end the session of the console.
func (a *Consoles) abandon(c *Console) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abandoned[c.session.addr()] = c.owner
}

func (a *Consoles) remove(id int32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, id)
}

func (a *Consoles) list() []*Console {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Values(a.open))
}

// Run receives packets until ctx ends, and then closes all consoles.
func (a *Consoles) Run(ctx context.Context) error {
	defer func() {
		a.mu.Lock()
		open := a.open
		a.open = nil
		a.epoll.Close()
		a.mu.Unlock()
		for _, c := range open {
			c.Close()
		}
	}()
	events, buffer, ticked := make([]unix.EpollEvent, 128), make([]byte, maxPacket), time.Now()
	raw, err := a.epoll.SyscallConn()
	if err != nil {
		return fmt.Errorf("wait for packets of BMCs: %w", err)
	}
	for ctx.Err() == nil {
		n := 0
		err := a.epoll.SetReadDeadline(ticked.Add(tickInterval))
		if err == nil {
			err = raw.Read(func(fd uintptr) bool {
				n, _ = unix.EpollWait(int(fd), events, 0) // an interrupted call is repeated
				return n > 0
			})
		}
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("wait for packets of BMCs: %w", err)
		}
		for _, e := range events[:max(0, n)] {
			a.mu.Lock()
			c := a.open[e.Fd]
			a.mu.Unlock()
			if c != nil {
				c.receive(buffer)
			}
		}
		if now := time.Now(); now.Sub(ticked) >= tickInterval {
			ticked = now
			for _, c := range a.list() {
				c.tick(now)
			}
		}
	}
	return nil
}
