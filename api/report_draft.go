package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/api/redact"
	"github.com/clustervision/luna/node/state"
)

// The limits of a report.
const (
	reportNodes   = 32
	reportChanges = 200
	reportEvents  = 500     // of a node
	reportFile    = 1 << 20 // bytes
	reportTime    = 15 * time.Second
)

// draft collects the files of a report from concurrent sources. A source that fails or hangs costs only its own file.
type draft struct {
	sources sync.WaitGroup

	mu      sync.Mutex
	trees   map[string]any // by the name of the file
	missing map[string]any // reasons, as texts
}

func newDraft() *draft { return &draft{trees: map[string]any{}, missing: map[string]any{}} }

// add starts the source of a file.
func (d *draft) add(name string, source func() (any, error)) {
	d.lacks(name, "no answer in time")
	d.sources.Go(func() {
		defer func() {
			if cause := recover(); cause != nil { // the subject of the report must not end the agent
				d.lacks(name, fmt.Sprint("panic: ", cause))
			}
		}()
		value, err := source()
		if err == nil {
			value, err = redact.Tree(value)
		}
		if err != nil {
			d.lacks(name, err.Error())
			return
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.trees[name] = value
		delete(d.missing, name)
	})
}

// addPublic is like add, but keeps only the harmless fields.
func (d *draft) addPublic(name string, source func() (any, error)) {
	d.add(name, func() (any, error) {
		value, failed := source()
		tree, err := redact.Tree(value)
		return redact.Public(tree), cmp.Or(failed, err)
	})
}

func (d *draft) lacks(name, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.missing[name] = reason
}

// nodesOf returns the nodes with details: the selected nodes, or without a selection the nodes with a problem.
func (d *draft) nodesOf(states []state.NodeState, selected bool) (names []string) {
	for _, s := range states {
		if selected || isProblem(s.State) || s.Incomplete != "" {
			names = append(names, s.Name)
		}
	}
	if len(names) > reportNodes {
		d.lacks("nodes/", fmt.Sprintf("only the first %d of %d nodes: name the remaining nodes in another report", reportNodes, len(names)))
	}
	return names[:min(len(names), reportNodes)]
}

// wait returns the results when all sources have ended, or when ctx ends.
func (d *draft) wait(ctx context.Context) (trees, missing map[string]any) {
	done := make(chan struct{})
	go func() {
		d.sources.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.trees), maps.Clone(d.missing)
}

// reportOf formats the results of a draft.
func reportOf(trees, missing map[string]any) Report {
	r := Report{Files: map[string]string{}, Missing: map[string]string{}}
	for name, reason := range missing {
		r.Missing[name] = fmt.Sprint(reason)
	}
	for name, tree := range trees {
		text, isText := tree.(string)
		if !isText {
			b, _ := json.MarshalIndent(tree, "", " ") // the tree was JSON
			text = string(b)
		}
		if len(text) > reportFile {
			r.Missing[name] = fmt.Sprintf("only the last %d of %d bytes", reportFile, len(text))
			text = strings.ToValidUTF8(text[len(text)-reportFile:], "")
		}
		r.Files[name] = text + "\n"
	}
	return r
}

func lastEvents(all []Event) []Event { return all[max(0, len(all)-reportEvents):] }
