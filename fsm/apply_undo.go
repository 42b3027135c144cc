package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// PreviewUndo returns the inventory after the undo of a log entry, without changing the state.
func PreviewUndo(inv *inventory.Inventory, entry uint64) (*inventory.Inventory, error) {
	tx := inv.Fork()
	defer tx.Abort()
	if err := undoChange(tx, inventory.UndoChange{Entry: entry}); err != nil {
		return nil, err
	}
	return tx.Commit(inv.Index), nil
}

// undoChange restores the objects of a log entry. The objects must not have changed since the entry. undoChange
// releases the addresses of the objects before the first address is claimed, and verifies the final state with Check.
func undoChange(tx *inventory.Tx, c inventory.UndoChange) error {
	id := strconv.FormatUint(c.Entry, 10)
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "log", id, format, args...)
	}
	e, ok := tx.Entry(c.Entry)
	switch {
	case !ok:
		return inventory.Errorf(inventory.KindNotFound, "log", id, "there is no entry %d in the log: luna log lists them", c.Entry)
	case e.UndoneBy != 0:
		return refuse("entry %d was undone already, by entry %d", c.Entry, e.UndoneBy)
	case e.Forgotten:
		return refuse("entry %d is too old: what it changed is no longer stored", c.Entry)
	}
	var deletedNodes []*inventory.Node   // the nodes that the entry deleted
	var restored, current, renamed []any // renamed: restored objects whose names must be free
	added := map[any]bool{}              // the objects in current that the entry added
	dropsSelection := false
	for _, change := range e.Changes {
		if change.IsPromotion() {
			if !tx.UndoPromotion(change) {
				return refuse("entry %d cannot be undone: nodes get another state of file '%s' by now: undo that first, or change it by hand", c.Entry, change.Name)
			}
			continue
		}
		before, after, ok := change.Objects()
		if !ok {
			return refuse("entry %d (%s of %s '%s') cannot be undone%s", c.Entry, e.Verb, change.Object, change.Name, insteadOfUndo(tx, e))
		}
		if needsOldFields(tx, before, after) {
			return refuse("entry %d cannot be undone, because it is from before the upgrade and concerns the versions of osimage '%s': use luna osimage promote", c.Entry, change.Name)
		}
		keepPromotions(tx, before, after)
		if err := checkUnchanged(tx, change, after, e); err != nil {
			return err
		}
		if err := checkGatewayUnchanged(tx, before, after, e); err != nil {
			return refuse("entry %d cannot be undone: %v", c.Entry, err)
		}
		dropsSelection = dropSelection(before, after) || dropsSelection
		if n, ok := before.(*inventory.Node); ok && after == nil {
			deletedNodes = append(deletedNodes, n)
		}
		if before != nil {
			restored = append(restored, before)
			if _, _, name := inventory.Identify(before); after == nil || name != change.Name {
				renamed = append(renamed, before)
			}
		}
		if after != nil {
			now := tx.WithID(change.Object, change.ID)
			current, added[now] = append(current, now), before == nil
		}
	}
	duties := map[inventory.ID]inventory.Duty{}
	for _, o := range current {
		releaseAll(tx, o)
		switch o := o.(type) {
		case *inventory.Network:
			duties[o.ID] = o.Duty
		case *inventory.Switch:
			duties[o.ID] = o.Duty
		}
		deleteObject(tx, o, added[o])
	}
	for _, o := range renamed {
		object, _, name := inventory.Identify(o)
		if err := checkDNSName(tx, object, name); err != nil {
			return refuse("entry %d cannot be undone: %v", c.Entry, err)
		}
	}
	if err := restore(tx, restored, duties); err != nil {
		return refuse("entry %d cannot be undone: %v", c.Entry, err)
	}
	for _, o := range current {
		if image, ok := o.(*inventory.OSImage); ok {
			if err := checkHistory(tx, image); err != nil {
				return refuse("entry %d cannot be undone: %v", c.Entry, err)
			}
		}
	}
	if dropsSelection && len(tx.Changes()) == 0 {
		return refuse("entry %d cannot be undone, because an undo never selects a netboot entry for one boot: use luna node netboot", c.Entry)
	}
	for _, n := range deletedNodes {
		// The number of finished boots was deleted with the node. No node boots 2^32 times between two entries of the
		// log.
		s := remainsOf(tx.StoredStatus(n.ID), deletion)
		s.FinishedBoots = e.ID << 32
		tx.Put(&s)
	}
	if !isFormat1(tx) && validAfterUndo(&tx.Inventory, restored, current) {
		return nil
	}
	if err := Check(&tx.Inventory); err != nil {
		return refuse("entry %d cannot be undone: then %v", c.Entry, err)
	}
	return nil
}

// insteadOfUndo returns the end of a message with the command that reverts a build, or "" for a different entry.
func insteadOfUndo(tx *inventory.Tx, e *inventory.Entry) string {
	for _, change := range e.Changes {
		if o, ok := tx.OSImageByID(history.BuiltImage(change)); ok && (predates(tx, formatGroupVersions) || o.Promoted.Last() == change.Name) {
			return ". To boot the previous version: luna osimage rollback " + o.Name
		}
	}
	return ""
}

// checkUnchanged returns an error if an object has changed since the log entry.
func checkUnchanged(tx *inventory.Tx, change inventory.Change, after any, e *inventory.Entry) error {
	now := tx.WithID(change.Object, change.ID)
	if now == nil && after == nil || now != nil && after != nil && bytes.Equal(inventory.Record(now), inventory.Record(after)) {
		return nil
	}
	by := ""
	if later := changedSince(tx, e, change.Object, change.ID); later != nil {
		by = fmt.Sprintf(" by entry %d (%s, %s)", later.ID, later.By, later.At.UTC().Format(time.DateTime))
	}
	return inventory.Errorf(inventory.KindRefused, "log", strconv.FormatUint(e.ID, 10),
		"entry %d cannot be undone: %s '%s' was changed since%s: undo that first, or change it by hand", e.ID, change.Object, change.Name, by)
}

// changedSince returns the newest log entry after e that changed the object, or nil.
func changedSince(tx *inventory.Tx, e *inventory.Entry, object string, id inventory.ID) *inventory.Entry {
	for later := range tx.Entries() {
		switch {
		case later.ID <= e.ID:
			return nil
		case slices.ContainsFunc(later.Changes, func(c inventory.Change) bool { return c.Object == object && c.ID == id && !c.IsPromotion() }):
			return later
		}
	}
	return nil
}

// checkGatewayUnchanged returns an error if the undo restores the gateway of a network, and a node may have got the
// address of the gateway since the log entry. If the node has not changed since, the node was the router before.
func checkGatewayUnchanged(tx *inventory.Tx, before, after any, e *inventory.Entry) error {
	n, ok := before.(*inventory.Network)
	if !ok || n.Gateway == nil {
		return nil
	}
	if now, ok := after.(*inventory.Network); ok && now.Gateway != nil && *now.Gateway == *n.Gateway {
		return nil
	}
	o, ok := tx.Owner(*n.Gateway)
	if !ok || o.Type != inventory.OwnerNode || changedSince(tx, e, "node", o.ID) == nil {
		return nil
	}
	return fmt.Errorf("%s, the gateway of network '%s', is the address of %s now", *n.Gateway, n.Name, ownerName(&tx.Inventory, o))
}

// deleteObject deletes an object, so the name and the MAC address are free. If withData is true, the data of the object
// in other tables is deleted too. The cluster is not deleted, because later checks need the frontend address.
func deleteObject(tx *inventory.Tx, o any, withData bool) {
	if _, ok := o.(*inventory.Cluster); ok {
		return
	}
	tx.Delete(o)
	if !withData {
		return
	}
	switch o := o.(type) {
	case *inventory.Node:
		forgetNode(tx, o)
	case *inventory.OSImage:
		for _, v := range slices.Collect(tx.VersionsOf(o.ID)) {
			tx.Delete(v)
		}
	case *inventory.Network:
		dropLeases(tx, o, func(*inventory.Lease) bool { return true })
	}
}

// restore stores objects from the log and claims their addresses. The log does not contain values of the heads, such as
// secrets and duties: the present values stay.
func restore(tx *inventory.Tx, restored []any, duties map[inventory.ID]inventory.Duty) error {
	for _, o := range restored {
		if err := checkNameFree(tx, o); err != nil {
			return err
		}
		switch o := o.(type) {
		case *inventory.Cluster:
			now, _ := tx.Cluster()
			o.Secrets, o.Generation = now.Secrets, now.Generation
			o.BMCNumbers = now.BMCNumbers
		case *inventory.Network:
			o.Duty = duties[o.ID]
			dropLeases(tx, o, func(l *inventory.Lease) bool { return !o.Range.Contains(l.Addr) })
		case *inventory.Switch:
			o.Duty = duties[o.ID]
		case *inventory.Node:
			for _, mac := range o.MACs() {
				if has, ok := tx.NodeByMAC(mac); ok {
					return fmt.Errorf("%s is the MAC address of node '%s' now", mac, has.Name)
				}
			}
		}
		tx.Put(o)
	}
	for _, o := range restored {
		if err := claimAll(tx, o); err != nil {
			return err
		}
		if n, ok := o.(*inventory.Network); ok {
			updateOwners(tx, n)
		}
	}
	return nil
}

// updateOwners sets the network of the addresses in the prefix of a restored network. If a document replaced the
// network by a new network with the same prefix, the nodes have not changed, and undoChange does not claim their
// addresses.
func updateOwners(tx *inventory.Tx, n *inventory.Network) {
	for o := range tx.Owners(n.Prefix.Addr()) {
		if !n.Prefix.Contains(o.Addr) {
			return
		}
		if o.Network != n.ID {
			own := *o
			own.Network = n.ID
			tx.Put(&own)
		}
	}
}

// checkNameFree returns an error if a new object has the name or the path of a restored object.
func checkNameFree(tx *inventory.Tx, o any) error {
	object, id, name := inventory.Identify(o)
	if has := tx.Named(object, name); has != nil {
		if _, other, _ := inventory.Identify(has); other != id {
			return fmt.Errorf("another %s is called '%s' now", object, name)
		}
	}
	if image, ok := o.(*inventory.OSImage); ok {
		return checkPathFree(tx, image.Name, image.Path)
	}
	return nil
}
