package system

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
	"github.com/clustervision/luna/plan/problem"
)

// withUsableParams returns the plan without the entries of params that the manager cannot use, and a problem for each of
// them. netplan and ifupdown configure no interface at all if their file has one bad line.
func (m manager) withUsableParams(t tree.Tree, p plan.Plan, booted network.Interface) (_ plan.Plan, problems []problem.Problem) {
	entries, taken := make([][]netconf.Entry, len(p.Interfaces)), 0
	for n, i := range p.Interfaces {
		entries[n] = netconf.ParseParams(m.name, i.Params)
		taken += len(entries[n])
	}
	all := taken
	usable := func() plan.Plan { // with the usable ones of the first entries
		q, left := p, taken
		q.Interfaces = slices.Clone(p.Interfaces)
		for n := range q.Interfaces {
			var text strings.Builder
			for _, e := range entries[n] {
				if left--; left >= 0 && e.Fault == "" {
					text.WriteString(e.Text)
				}
			}
			q.Interfaces[n].Params = text.String()
		}
		return q
	}
	try := func() error { return m.parse(t, m.render(t, usable(), booted)[0]) }
	search := all > 0 && m.parser != nil && try() != nil
	taken = 0
	search = search && try() == nil // otherwise the parser does not work here
	for n, i := range p.Interfaces {
		for k := range entries[n] {
			e := &entries[n][k]
			if taken++; search && e.Fault == "" {
				if err := try(); err != nil {
					e.Fault = fmt.Sprintf("is refused by %s: %v", m.name, err)
				}
			}
			if e.Fault != "" {
				text := fmt.Sprintf("interface %s: %s. The line is left out", i.Name, e.Describe())
				problems = append(problems, problem.OfInterface(i.Name, e.Start(), text))
			}
		}
	}
	return usable(), problems
}

// parseTimeout limits a run of a parser.
const parseTimeout = 20 * time.Second

// placeRE matches the file name and the line number at the start of a message.
var placeRE = regexp.MustCompile(`^(\S+: )?/\S+: `)

// parse runs the parser of the manager in the tree, with a copy of the file in a temporary directory.
func (m manager) parse(t tree.Tree, f file) error {
	dir := ".luna-install." + rand.Text()
	defer t.Root.RemoveAll(dir) //nolint:errcheck // a remaining directory has no effect
	if err := t.Write(path.Join(dir, f.path), f.text, f.mode); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), parseTimeout)
	defer cancel()
	command := m.parser(t, "/"+dir, "/"+path.Join(dir, f.path))
	out, err := tree.Command(ctx, t.Root.Name(), command[0], command[1:]...).CombinedOutput()
	if first, _, _ := bytes.Cut(bytes.TrimSpace(out), []byte("\n")); err != nil && len(first) > 0 {
		return errors.New(string(placeRE.ReplaceAll(first, nil)))
	}
	return err
}

// netplanParser returns the command of the generator, which needs no Python.
func netplanParser(t tree.Tree, root, _ string) []string {
	program := "usr/libexec/netplan/generate"
	if !t.Has(program) {
		program = "lib/netplan/generate"
	}
	return []string{"/" + program, "--root-dir", root}
}

func ifupdownParser(_ tree.Tree, _, file string) []string {
	return []string{"ifquery", "--list", "--interfaces", file}
}
