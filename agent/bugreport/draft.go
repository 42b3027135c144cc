// Package bugreport collects the files of a bug report.
package bugreport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/redact"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/state"
)

// The limits of a report.
const (
	maxNodes   = 32
	MaxChanges = 200
	maxEvents  = 500     // of a node
	maxFile    = 1 << 20 // bytes
	Timeout    = 15 * time.Second
)

// Draft collects the files of a report from concurrent sources. A source that fails or hangs costs only its own file.
type Draft struct {
	sources sync.WaitGroup

	mu        sync.Mutex
	imageDirs map[string]any // by the name of the file
	missing   map[string]any // reasons, as texts
}

// NewDraft returns a draft without files.
func NewDraft() *Draft { return &Draft{imageDirs: map[string]any{}, missing: map[string]any{}} }

// Add starts the source of a file.
func (d *Draft) Add(name string, source func() (any, error)) {
	d.Lacks(name, "no answer in time")
	d.sources.Go(func() {
		defer func() {
			if cause := recover(); cause != nil { // the subject of the report must not end the agent
				d.Lacks(name, fmt.Sprint("panic: ", cause))
			}
		}()
		value, err := source()
		if err == nil {
			value, err = redact.Tree(value)
		}
		if err != nil {
			d.Lacks(name, err.Error())
			return
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.imageDirs[name] = value
		delete(d.missing, name)
	})
}

// AddPublic is like Add, but keeps only the harmless fields.
func (d *Draft) AddPublic(name string, source func() (any, error)) {
	d.Add(name, func() (any, error) {
		value, failed := source()
		imageDir, err := redact.Tree(value)
		return redact.Public(imageDir), cmp.Or(failed, err)
	})
}

// Lacks notes why a file is missing.
func (d *Draft) Lacks(name, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.missing[name] = reason
}

// NodesOf returns the nodes with details: the selected nodes, or without a selection the nodes with a problem.
func (d *Draft) NodesOf(states []state.NodeState, selected bool) (names []string) {
	for _, s := range states {
		if selected || api.IsProblem(s) || s.Incomplete != "" {
			names = append(names, s.Name)
		}
	}
	if len(names) > maxNodes {
		d.Lacks("nodes/", fmt.Sprintf("only the first %d of %d nodes: name the remaining nodes in another report", maxNodes, len(names)))
	}
	return names[:min(len(names), maxNodes)]
}

// Wait returns the results when all sources have ended, or when ctx ends.
func (d *Draft) Wait(ctx context.Context) (imageDirs, missing map[string]any) {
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
	return maps.Clone(d.imageDirs), maps.Clone(d.missing)
}

// Of formats the results of a draft.
func Of(imageDirs, missing map[string]any) api.Report {
	r := api.Report{Files: map[string]string{}, Missing: map[string]string{}}
	for name, reason := range missing {
		r.Missing[name] = fmt.Sprint(reason)
	}
	for name, imageDir := range imageDirs {
		text, isText := imageDir.(string)
		if !isText {
			b, _ := json.MarshalIndent(imageDir, "", " ") // the tree was JSON
			text = string(b)
		}
		if len(text) > maxFile {
			r.Missing[name] = fmt.Sprintf("only the last %d of %d bytes", maxFile, len(text))
			text = strings.ToValidUTF8(text[len(text)-maxFile:], "")
		}
		r.Files[name] = text + "\n"
	}
	return r
}

// LastEvents returns the events of a node that fit into a report.
func LastEvents(all []api.Event) []api.Event { return all[max(0, len(all)-maxEvents):] }
