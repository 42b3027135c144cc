package bootserver

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

const (
	// loaderInterval is the time between two searches for installed loaders. A search reads about 100 files.
	loaderInterval = 20 * time.Second
	// unbootableFor is how long the status warns of an unbootable kind of machine after the last request.
	unbootableFor = time.Hour
	// maxUnbootable limits the kinds of machines in memory, because any machine can invent features.
	maxUnbootable = 100
)

// loaders has the installed iPXE loaders, and the machines unable to boot with the loaders.
type loaders struct {
	log   *slog.Logger
	found atomic.Pointer[boot.Loaders] // nil before the first search

	mu         sync.Mutex
	unbootable map[unbootable]lastMachine
}

// unbootable is an unbootable kind of machine. Each kind has a single warning.
type unbootable struct {
	arch     boot.Arch
	missing  string // the features that the machine's iPXE lacks, "" if the machine has no iPXE
	noLoader bool   // on this head
}

// unsupported stands for every architecture without a loader in Luna.
const unsupported boot.Arch = 0xffff

// lastMachine is the last machine of a kind.
type lastMachine struct {
	name string
	at   time.Time
}

// search looks for loaders in these directories.
func (l *loaders) search(dirs []string) error {
	found := boot.FindLoaders(dirs...)
	l.found.Store(&found)
	if len(found) == 0 {
		return fmt.Errorf("no iPXE in %v: %s; or set ipxe-dir", dirs, boot.ArchX64.InstallHint())
	}
	return nil
}

// installed returns the loaders of the last search.
func (l *loaders) installed() boot.Loaders {
	if found := l.found.Load(); found != nil {
		return *found
	}
	return nil
}

// report records a machine unable to boot with the loaders of the local head.
func (l *loaders) report(m boot.Machine, s boot.Spec) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unbootable == nil {
		l.unbootable = map[unbootable]lastMachine{}
	}
	kind, now := unbootable{m.Arch, s.Missing, s.NoLoader}, time.Now()
	if !m.Arch.Supported() {
		kind.arch = unsupported
	}
	name := string(m.MAC)
	if s.Node != nil {
		name = fmt.Sprintf("%s (%s)", s.Node.Name, m.MAC)
	}
	last, known := l.unbootable[kind]
	if !known && len(l.unbootable) >= maxUnbootable {
		return
	}
	l.unbootable[kind] = lastMachine{name, now}
	if !known || now.Sub(last.at) > unbootableFor {
		l.log.Warn("machine cannot boot", "mac", m.MAC, "reason", l.describe(kind, name).Text)
	}
}

// warnings describes the unbootable kinds of machines. The warning ends when the missing loader is installed.
func (l *loaders) warnings() []finding.Warning {
	l.mu.Lock()
	defer l.mu.Unlock()
	var list []finding.Warning
	for kind, last := range l.unbootable {
		_, installed := l.installed().For(kind.arch)
		if time.Since(last.at) > unbootableFor || kind.noLoader && installed {
			delete(l.unbootable, kind)
			continue
		}
		list = append(list, l.describe(kind, last.name))
	}
	return finding.Sorted(list)
}

// signedWarnings names the groups that need a signed iPXE, if the local head has none for their architecture.
func (l *loaders) signedWarnings(inv *inventory.Inventory) (list []finding.Warning) {
	installed := l.installed()
	if installed == nil { // before the first search
		return nil
	}
	for g := range inv.Groups() {
		if g.Chain() != inventory.ChainIPXE {
			continue
		}
		has := installed.HasSigned("x64") || installed.HasSigned("aa64")
		if v, err := inv.TargetVersion(g, nil); err == nil && v.SecureBoot.Arch != "" {
			has = installed.HasSigned(v.SecureBoot.Arch)
		}
		if !has {
			text := fmt.Sprintf("group '%s' has secureboot=ipxe, but this head has no signed iPXE for its nodes: unpack ipxeboot.tar.gz of iPXE 2.0 or later in a directory of ipxe-dir", g.Name)
			list = append(list, finding.New("signed-ipxe-missing", text, finding.Subjects{"group": g.Name}))
		}
	}
	return list
}

func (l *loaders) describe(kind unbootable, machine string) finding.Warning {
	firmware := kind.arch.Describe()
	subjects := finding.Subjects{"firmware": firmware}
	if kind.missing == "" {
		return finding.NoLoader.New(fmt.Sprintf("%s cannot boot: this head has no loader for %s: %s", machine, firmware, kind.arch.InstallHint()), subjects)
	}
	loader, _ := l.installed().For(kind.arch)
	text := fmt.Sprintf("%s cannot boot: its iPXE has no %s, and the loader %s of this head has none either: put a build of iPXE with %s into a directory of ipxe-dir", machine, kind.missing, loader, kind.missing)
	if kind.noLoader {
		text = fmt.Sprintf("%s may not boot: its iPXE has no %s, and this head has no loader for %s: %s", machine, kind.missing, firmware, kind.arch.InstallHint())
	}
	return finding.New("ipxe-incomplete", text, subjects)
}
