// Package drafts decides which node may try the draft of a file, and what the result promotes.
//
// A node enters a trial before it gets drafts, and leaves it when it has passed. Until then, no other node gets these drafts. Trials
// name drafts by their contents, so an undo brings a failure back.
package drafts

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
)

// Ledger has the drafts of an inventory, and keeps the changes of their trials. It is not safe for concurrent use.
type Ledger struct {
	inv      *inventory.Inventory
	drafts   []inventory.FileDraft
	sums     func() map[inventory.ID]string
	renderer func() *templates.Renderer
	usual    map[string][]inventory.FileDraft // results of Open for the nodes without own files and trials

	trials     []inventory.FileTrial
	promoted   []inventory.ID
	hasChanged bool
}

// Of returns a Ledger without changes.
func Of(inv *inventory.Inventory) *Ledger {
	l := &Ledger{inv: inv, drafts: inv.FileDrafts(), trials: inv.Staging().Trials, usual: map[string][]inventory.FileDraft{}}
	l.renderer = sync.OnceValue(func() *templates.Renderer { return templates.WithoutNodes(inv) })
	l.sums = sync.OnceValue(func() map[inventory.ID]string {
		sums := map[inventory.ID]string{}
		for _, d := range l.drafts {
			settings := cmp.Or(d.File, d.Promoted).FileSettings
			settings.Comment = nil
			sums[d.ID] = digest(d.Name, d.File == nil, settings)
		}
		return sums
	})
	return l
}

// digest never leaves the heads, because it would help to guess a secret.
func digest(parts ...any) string {
	h := sha256.New()
	_ = json.NewEncoder(h).Encode(parts) // files have a JSON form
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// IDs returns the IDs of drafts.
func IDs(drafts []inventory.FileDraft) []inventory.ID {
	return lists.Map(drafts, func(d inventory.FileDraft) inventory.ID { return d.ID })
}

// Names returns the names of those IDs that are still drafts.
func (l *Ledger) Names(ids []inventory.ID) []string {
	return lists.Map(l.withIDs(ids), func(d inventory.FileDraft) string { return d.Name })
}

func (l *Ledger) withIDs(ids []inventory.ID) []inventory.FileDraft {
	isGiven := lists.Set(ids)
	return lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return isGiven[d.ID] })
}

// whole adds the other halves of renames to some drafts. With only one half, nodes would have the file twice, or not at all.
func (l *Ledger) whole(drafts []inventory.FileDraft) []inventory.FileDraft {
	fileOf := func(d inventory.FileDraft) inventory.ID { return cmp.Or(d.File, d.Promoted).ID }
	isGiven := lists.Set(lists.Map(drafts, fileOf))
	return lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return isGiven[fileOf(d)] })
}

// For returns the drafts that concern a node, whatever their trials say.
func (l *Ledger) For(n *inventory.Node) []inventory.FileDraft {
	return l.reaching(n, "all", func(inventory.FileDraft) bool { return true })
}

// Open returns the drafts up to an ID that a node may try with an image version. A draft with a trial is only for the nodes that
// have got it, and after a failure only if the result can be another one.
func (l *Ledger) Open(n *inventory.Node, version string, newest inventory.ID) []inventory.FileDraft {
	key := fmt.Sprint(newest)
	own := lists.Filter(l.trials, func(t inventory.FileTrial) bool { return t.Node == n.ID })
	if own != nil {
		key = fmt.Sprintln(newest, n.Name, version)
	}
	hopeless := lists.Filter(own, func(t inventory.FileTrial) bool { return l.wouldFailAgain(t, n, version) })
	return l.reaching(n, key, func(d inventory.FileDraft) bool {
		isOwnOrNew := l.isIn(d, own...) || !l.isIn(d, l.trials...)
		return d.ID <= newest && isOwnOrNew && !l.isIn(d, hopeless...)
	})
}

// reaching returns the permitted drafts that no more specific file hides from a node. Equal keys must permit the same drafts.
func (l *Ledger) reaching(n *inventory.Node, key string, isPermitted func(inventory.FileDraft) bool) []inventory.FileDraft {
	if len(l.drafts) == 0 {
		return nil
	}
	scopes := templates.ScopesOf(l.inv, n)
	key += " " + strings.Join(scopes[1:], " ")
	for range l.inv.FilesIn(n.Name) {
		key += " " + n.Name
		break
	}
	if known, ok := l.usual[key]; ok {
		return known
	}
	isHeld := lists.Set(IDs(l.whole(slices.DeleteFunc(slices.Clone(l.drafts), isPermitted))))
	l.usual[key] = lists.Filter(l.drafts, func(d inventory.FileDraft) bool {
		scope, path := inventory.SplitFileName(d.Name)
		hides := func(specific string) bool {
			other, isDraft := l.inv.FileDraft(inventory.FileName(specific, path))
			if isDraft && !isHeld[other.ID] {
				return other.File != nil
			}
			return other.Promoted != nil
		}
		at := slices.Index(scopes, scope)
		return at >= 0 && !isHeld[d.ID] && !slices.ContainsFunc(scopes[:at], hides)
	})
	return l.usual[key]
}

func (l *Ledger) isIn(d inventory.FileDraft, trials ...inventory.FileTrial) bool {
	return slices.ContainsFunc(trials, func(t inventory.FileTrial) bool { return t.Drafts[l.sums()[d.ID]] != "" })
}

// draftsOf returns those drafts of a trial that still exist.
func (l *Ledger) draftsOf(t inventory.FileTrial) []inventory.FileDraft {
	return lists.Filter(l.drafts, func(d inventory.FileDraft) bool { return l.isIn(d, t) })
}

// wouldFailAgain reports whether a trial has failed, and nothing has changed that may have been the cause.
func (l *Ledger) wouldFailAgain(t inventory.FileTrial, n *inventory.Node, version string) bool {
	present := l.draftsOf(t)
	hasSameDrafts := len(present) == len(t.Drafts)
	hasSameVersion := t.Version == "" || t.Version == version
	hasOtherResult := func(d inventory.FileDraft) bool { return t.Drafts[l.sums()[d.ID]] != l.result(d, n) }
	isUnchanged := hasSameDrafts && hasSameVersion && !slices.ContainsFunc(present, hasOtherResult)
	return t.Failure != "" && isUnchanged
}

// result returns a digest of what decides about a draft on a node, besides the draft itself: its values and the check of the group.
func (l *Ledger) result(d inventory.FileDraft, n *inventory.Node) string {
	var content []byte
	if d.File != nil && d.File.Template {
		content, _ = l.renderer().Content(d.File, n) // an error is a result too
	}
	g, _ := l.inv.GroupByID(n.Group) // each node has a group
	return digest(content, g.Check)
}
