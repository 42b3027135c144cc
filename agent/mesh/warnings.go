package mesh

import (
	"maps"
	"slices"
	"sync"

	"github.com/clustervision/luna/internal/finding"
)

// Warnings are the present problems of the local head, by subject.
type Warnings struct {
	mu  sync.Mutex
	all map[string]finding.Warning
}

// Set replaces the warning about a subject, and reports whether the warning has changed. Nil removes the
// warning.
func (w *Warnings) Set(subject string, err error) (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[string]finding.Warning{}
	}
	before := w.all[subject].Text
	if err == nil {
		delete(w.all, subject)
		return before != ""
	}
	w.all[subject] = finding.OfError(subject, err)
	return before != w.all[subject].Text
}

// List returns the warnings.
func (w *Warnings) List() []string { return finding.Texts(w.findings()) }

func (w *Warnings) findings() (list []finding.Warning) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, subject := range slices.Sorted(maps.Keys(w.all)) {
		list = append(list, w.all[subject])
	}
	return list
}
