package diagnosis

import (
	"fmt"
	"slices"
	"sync"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// undo returns the command that reverts a change. If the state machine would refuse the undo, or if the undo would delete nodes,
// the account of root or other objects, the command shows the earlier values.
func (s *site) undo(c api.RelatedChange, entry *inventory.Entry) remedies {
	show := finding.Subjects{"object": c.Objects[0]}.Command("luna log {object} --diff")
	facts := s.undoFactsOf(entry)
	switch {
	case facts.createsObject:
		return remedies{try(show, fmt.Sprintf("show the values before change %d. An undo would also delete the objects that the change has created", c.ID), ofSettings)}
	case facts.createsRoot:
		return remedies{try(show, fmt.Sprintf("show change %d. An undo would remove the login of root", c.ID), ofSettings)}
	case facts.result().isRefused:
		return remedies{try(show, fmt.Sprintf("show the values before change %d. Later changes prevent an undo", c.ID), ofSettings)}
	}
	effect := "revert the change of " + plural.First(c.Objects, shownLines)
	if len(entry.Changes) > len(c.Objects) {
		effect += fmt.Sprintf(". The change has %d objects: check them with --dry-run", len(entry.Changes))
	}
	undo := try(fmt.Sprintf("luna undo %d", c.ID), erasure.After(effect, facts.result().erases))
	if facts.result().erases != "" {
		undo.Traits = finding.Erases
	}
	return remedies{undo}
}

func createsObject(c inventory.Change) bool {
	return c.Before == nil && c.Object != "file" && c.Object != "account"
}

func createsRoot(c inventory.Change) bool {
	return c.Before == nil && c.Object == "account" && c.Name == "root"
}

// undoFacts describes a log entry for all findings, because the entry can have a change for each node.
type undoFacts struct {
	createsObject, createsRoot bool
	result                     func() undoResult
}

type undoResult struct {
	isRefused bool
	erases    string // a warning of package erasure
}

func (s *site) previewUndo(entry uint64) undoResult {
	after, err := fsm.PreviewUndo(s.Inventory, entry)
	if err != nil {
		return undoResult{isRefused: true}
	}
	return undoResult{erases: erasure.OfChange(s.Inventory, after)}
}

func (s *site) undoFactsOf(e *inventory.Entry) undoFacts {
	if _, known := s.undos[e.ID]; !known {
		s.undos[e.ID] = undoFacts{
			createsObject: slices.ContainsFunc(e.Changes, createsObject),
			createsRoot:   slices.ContainsFunc(e.Changes, createsRoot),
			result:        sync.OnceValue(func() undoResult { return s.previewUndo(e.ID) }),
		}
	}
	return s.undos[e.ID]
}
