package bootstorm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// view is an output with the faults.
type view struct {
	name string
	read func(context.Context) (groups []string, err error) // the nodes of each group, as a hostlist

	log     func(string, ...any)
	mu      sync.Mutex
	groups  []string             // in the last output
	since   map[string]time.Time // groups that are in all outputs since this time
	slowest time.Duration        // longest time for an output
}

type views []*view

// watch reads all views every second until ctx ends.
func watch(ctx context.Context, t *testing.T, s *site.Site) views {
	list := views{{name: "luna boot", read: lunaBoot(ctx, t, s)}}
	for _, h := range s.Heads {
		list = append(list, &view{name: "/v1/why on " + h.Name, read: func(ctx context.Context) ([]string, error) { return findings(ctx, h) }})
	}
	list = append(list, &view{name: "/v1/overview", read: func(ctx context.Context) ([]string, error) { return overview(ctx, s.Heads[1]) }})
	var reading sync.WaitGroup
	for _, v := range list {
		v.since, v.log = map[string]time.Time{}, t.Logf
		reading.Go(func() {
			for ctx.Err() == nil {
				if err := v.update(ctx); err != nil && ctx.Err() == nil {
					t.Errorf("%s: %v", v.name, err)
				}
				_ = sleep.For(ctx, time.Second)
			}
		})
	}
	t.Cleanup(reading.Wait)
	return list
}

func (v *view) update(ctx context.Context) error {
	began := time.Now()
	groups, err := v.read(ctx)
	now := time.Now()
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if !slices.Equal(v.groups, groups) {
		v.log("%s %s: %s", now.Format("15:04:05.0"), v.name, groups)
	}
	v.groups, v.slowest = groups, max(v.slowest, now.Sub(began))
	for _, g := range groups {
		if v.since[g].IsZero() {
			v.since[g] = now
		}
	}
	return nil
}

// wait waits until each view contains exactly the six groups, and checks the delays.
func (list views) wait(ctx context.Context, t *testing.T) {
	t.Helper()
	if err := site.Until(ctx, 3*time.Minute, "all views contain the six groups", func() error {
		var missing []error
		for _, v := range list {
			missing = append(missing, v.missing())
		}
		return errors.Join(missing...)
	}); err != nil {
		t.Error(err)
	}
	for _, v := range list {
		v.mu.Lock()
		for _, f := range faults {
			d := v.since[hostlist.Compress(f.nodes)].Sub(f.known)
			labtest.Limit(t, v.name+": "+f.name, d, maxDelay)
		}
		t.Logf("%s: longest time for an output: %s", v.name, v.slowest)
		v.mu.Unlock()
	}
}

// missing returns an error if the last output does not contain exactly the groups of the faults.
func (v *view) missing() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	var want []string
	for _, f := range faults {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.known.IsZero() || time.Now().Before(f.known) {
			return fmt.Errorf("the nodes with the fault '%s' are in time", f.name)
		}
		want = append(want, hostlist.Compress(f.nodes))
	}
	got := slices.Sorted(slices.Values(v.groups))
	if slices.Sort(want); !slices.Equal(got, want) {
		return fmt.Errorf("%s: %s, want %s", v.name, got, want)
	}
	return nil
}

// get reads an answer of the API.
func get(ctx context.Context, h *site.Head, path string, answer any) error {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", h.Socket())
	}}}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://luna"+path, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}

// findings returns the nodes of each finding.
func findings(ctx context.Context, h *site.Head) (groups []string, err error) {
	var list []api.Finding
	err = get(ctx, h, "/v1/why", &list)
	for _, f := range list {
		if len(f.Nodes) > 0 {
			groups = append(groups, hostlist.Compress(f.Nodes))
		}
	}
	return groups, err
}

// overview returns the faults whose nodes are all marked as failed, looping, stalled or down.
func overview(ctx context.Context, h *site.Head) (groups []string, err error) {
	var o api.Overview
	err = get(ctx, h, "/v1/overview", &o)
	marked := map[string]bool{}
	for _, r := range o.Rows {
		for i, name := range r.Nodes {
			marked[name] = strings.ContainsRune("flsd", rune(r.States[i]))
		}
	}
	for _, f := range faults {
		if !slices.ContainsFunc(f.nodes, func(name string) bool { return !marked[name] }) {
			groups = append(groups, hostlist.Compress(f.nodes))
		}
	}
	return groups, err
}

// groupLine matches a group in the output of luna boot.
var groupLine = regexp.MustCompile(`(?m)^(?:failed|looping|stalled|down|service|new) +\d+ +(\S+)`)

// lunaBoot runs luna boot on a terminal, and returns a function that returns the groups on the screen.
func lunaBoot(ctx context.Context, t *testing.T, s *site.Site) func(context.Context) ([]string, error) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	fd := int(master.Fd())
	must(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	must(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	must(t, err)
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	boot := s.Heads[0].Command(ctx, filepath.Join(s.Bin, "luna"), "--server", "unix://"+s.Heads[0].Socket(), "boot")
	boot.Stdout, boot.Stderr = tty, tty
	must(t, boot.Start())
	must(t, tty.Close())
	var (
		mu     sync.Mutex
		screen string
	)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		text, b := "", make([]byte, 64<<10)
		for {
			n, err := master.Read(b)
			if err != nil {
				return // luna boot has ended
			}
			frames := strings.Split(text+strings.ReplaceAll(string(b[:n]), "\r\n", "\n"), "\x1b[J")
			if text = frames[len(frames)-1]; len(frames) > 1 {
				mu.Lock()
				screen = strings.ReplaceAll(frames[len(frames)-2], "\x1b[K", "")
				mu.Unlock()
			}
		}
	}()
	t.Cleanup(func() {
		_ = boot.Wait() // the status is 1, because nodes have failed
		<-ended
		t.Logf("luna boot:\n%s", screen)
		_ = master.Close()
	})
	return func(context.Context) (groups []string, err error) {
		mu.Lock()
		defer mu.Unlock()
		for _, line := range groupLine.FindAllStringSubmatch(screen, -1) {
			groups = append(groups, line[1])
		}
		return groups, nil
	}
}
