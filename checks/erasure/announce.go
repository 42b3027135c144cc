package erasure

import (
	"github.com/clustervision/luna/inventory"
)

// Warnings is the check of a command. Only the two states count, so no type of command can escape it.
func Warnings(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	return Announce(before, after), nil
}

// Announce returns a warning for each difference in what the next boot of a node erases, for each request that a change ends, and for each
// installation that the change concerns. A new request describes itself: see [Describe].
func Announce(before, after *inventory.Inventory) []string {
	all := messages{}
	earlier := newReader(before)
	later := newReader(after)
	later.before = before
	for _, id := range affected(before, after) {
		var was, is outlook
		old, existed := before.NodeByID(id)
		if existed {
			was = earlier.outlook(old)
		}
		n, exists := after.NodeByID(id)
		switch {
		case exists:
			is = later.outlook(n)
		case existed:
			n = old
		default:
			continue
		}
		all.add(n, differences(was, is)...)
		all.add(n, selectionChanges(was, is)...)
		losesMachine := existed && (!exists || old.MAC != "" && old.MAC != n.MAC)
		if losesMachine && earlier.holdsPartscript(old) {
			all.add(n, lostProtection)
		}
		endsReplacement := was.request.Replaces() && (was.request != is.request || old.MAC != n.MAC)
		if endsReplacement && isInstalling(before.StoredStatus(id)) {
			all.add(n, tooLate)
		}
		hasOldRequest := n.Reinstall.Request > 0 && (!existed || old.Reinstall != n.Reinstall)
		if hasOldRequest && was.request.Request == 0 && is.request.Request == 0 {
			all.add(n, "no reinstall request is pending for "+nodes+": luna undo cannot restore a reinstall request")
		}
	}
	return append(all.texts(), emptyGroups(before, after)...)
}

// AnnounceBuild is [Announce] for a change that publishes a version. Nodes boot the version only after further heads have fetched it,
// and no command can announce that moment.
func AnnounceBuild(before, after *inventory.Inventory, version string) []string {
	tx := after.Fork()
	defer tx.Abort()
	if v, ok := tx.Version(version); ok {
		fetched := *v
		fetched.Ready = true
		tx.Put(&fetched)
	}
	return Announce(before, tx.Commit(after.Index))
}

func differences(was, is outlook) (texts []string) {
	isNewRequest := is.request.Request > was.request.Request
	switch {
	case was.request.Request > 0 && is.request.Request == 0:
		texts = append(texts, "the pending reinstall request for "+nodes+" is cancelled")
	case was.request.Request == is.request.Request && was.request != is.request:
		texts = append(texts, "the reinstall request for "+nodes+" loses "+was.request.Permissions()+", because the machine, the group or the layout changes")
	case isNewRequest && was.erases != "" && was.erases != is.erases:
		texts = append(texts, "the new reinstall request for "+nodes+" replaces the pending one, with all its options")
	case was.erases != "" && is.erases == "" && is.request.Replaces():
		texts = append(texts, "the reinstall request for "+nodes+" stays pending, but erases nothing until the group uses a disk layout again")
	case was.erases != "" && is.erases == "":
		texts = append(texts, "the next boot of "+nodes+" no longer erases "+was.erases)
	}
	isChanged := is.erases != was.erases || is.request != was.request || is.target != was.target
	if is.erases != "" && isChanged && !isNewRequest {
		texts = append(texts, "the next boot of "+nodes+" erases "+is.erases)
	}
	if is.note != "" && is.note != was.note {
		texts = append(texts, is.note)
	}
	return texts
}
