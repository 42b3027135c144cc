package fsm

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// This file learns from reports which addresses machines have. Reports can be lost or late. So any sign of life adds addresses, and
// only a proof removes one.

// learnFromStatus follows a report that has changed the status of a node.
func learnFromStatus(tx *inventory.Tx, n *inventory.Node, earlier, report inventory.Status) {
	if predates(tx, formatUsedAddresses) {
		return
	}
	now := tx.StoredStatus(n.ID)
	isRefused := report.Stage == inventory.StageRequest && report.Failed
	switch {
	case report.Stage != "" && !isRefused:
		useAll(tx, n, false)
	case now.Off:
		loseMemory(tx, n)
	case now.Up && isUnknownSystem(tx, n): // a system that Luna has not booted
		useAll(tx, n, true)
	}
	endsOrder := earlier.Disks.Request < n.Reinstall.Request && n.Reinstall.Request == report.Disks.Request
	isAdoption := report.Stage == plan.StageFound && !report.Failed && endsOrder && n.Reinstall.KeepSystem
	if now.FinishedBoots > earlier.FinishedBoots {
		learnFromSuccess(tx, n, now.FinishedBoots-1)
	} else if isAdoption { // rewrites the network files, but counts as no installation
		learnFromSuccess(tx, n, now.FinishedBoots)
	}
}

// isUnknownSystem reports whether no record explains the answers at the address of a node.
func isUnknownSystem(tx *inventory.Tx, n *inventory.Node) bool {
	for iface, a := range tx.AddressesOf(n) {
		if _, isUsed := tx.Used(a); isUsed && iface != inventory.BMC {
			return false
		}
	}
	return !hasUsed(tx, n, false)
}

// useAll records that the machine of a node may have all its addresses.
func useAll(tx *inventory.Tx, n *inventory.Node, seen bool) {
	for iface, a := range tx.AddressesOf(n) {
		if iface != inventory.BMC {
			use(tx, n, iface, a, func(u *inventory.UsedAddress) {
				u.Seen = u.Seen || seen
				u.Stored = u.Stored || mayBootFromDisk(tx, n)
			})
		}
	}
	if _, isManaged := tx.BMCSetupOf(n); isManaged && !hasUsed(tx, n, true) {
		useBMC(tx, n, false)
	}
}

func useBMC(tx *inventory.Tx, n *inventory.Node, seen bool) {
	for iface, a := range tx.AddressesOf(n) {
		if iface == inventory.BMC {
			use(tx, n, iface, a, func(u *inventory.UsedAddress) { u.Seen = u.Seen || seen })
		}
	}
}

// hasUsed reports whether the system of a node, or its BMC, has a used address.
func hasUsed(tx *inventory.Tx, n *inventory.Node, ofBMC bool) bool {
	for u := range tx.UsedBy(n.ID) {
		if u.IsBMC() == ofBMC {
			return true
		}
	}
	return false
}

// use records that the machine of a node has received an address. The record of another machine ends only if the address is that of
// the node, and no address of a BMC: a node gets its address even from a machine that has not been seen elsewhere.
func use(tx *inventory.Tx, n *inventory.Node, iface string, a netip.Addr, change func(*inventory.UsedAddress)) {
	u := inventory.UsedAddress{Addr: a, Holder: n.ID, Interface: iface}
	known, isKnown := tx.Used(a)
	o, isOwned := tx.Owner(a)
	isOwn := isOwned && o.Type == inventory.OwnerNode && o.ID == n.ID
	switch {
	case isKnown && known.IsOf(n):
		u = *known
	case isKnown && known.IsBMC() && known.Holder != n.ID:
		return
	case (isKnown || isOwned) && !isOwn, isHeadAddress(&tx.Inventory, a): // a late report
		return
	}
	u.MAC = n.MAC
	change(&u)
	if !isKnown || u != *known {
		settle(tx, u)
	}
}

// mayBootFromDisk reports whether the addresses of a node may outlast a power cut.
func mayBootFromDisk(tx *inventory.Tx, n *inventory.Node) bool {
	g, _ := tx.GroupByID(n.Group)
	root := impliedRoot(g)
	return n.LocalBoot || root == plan.RootDisk || root == plan.RootScript
}

// loseMemory ends the addresses that a machine has only in its memory, because the machine is off.
func loseMemory(tx *inventory.Tx, n *inventory.Node) {
	for _, u := range slices.Collect(tx.UsedBy(n.ID)) {
		if u.IsOf(n) && !u.IsBMC() && !u.Stored {
			tx.Delete(u)
		}
	}
}

// learnFromPlan records the addresses in a plan. The inventory may have other addresses by now.
func learnFromPlan(tx *inventory.Tx, r inventory.SentRecord) {
	n, ok := tx.NodeByID(r.Node)
	if !ok || r.Part != inventory.SentPlan {
		return
	}
	for _, sent := range r.Addresses {
		use(tx, n, sent.Interface, sent.Addr, func(u *inventory.UsedAddress) {
			u.Stored = u.Stored || u.IsBMC() || mayBootFromDisk(tx, n)
		})
	}
	if s := tx.StoredStatus(n.ID); s.FinishedBoots == r.Boot+1 && s.Stage == plan.StageSuccess { // the success has arrived first
		learnFromSuccess(tx, n, r.Boot)
	}
}

// learnFromSuccess ends the old addresses of a machine that has finished an installation. The machine has the addresses in the plan
// of this boot.
func learnFromSuccess(tx *inventory.Tx, n *inventory.Node, boot uint64) {
	s := tx.StoredStatus(n.ID)
	sent, _ := s.SentFor(boot)
	if len(sent.Addresses) == 0 {
		return
	}
	hasBMCAddress := slices.ContainsFunc(sent.Addresses, func(a inventory.SentAddress) bool { return a.Interface == inventory.BMC })
	bmcHasFollowed := hasBMCAddress && hasConfiguredBMC(s)
	for _, u := range slices.Collect(tx.UsedBy(n.ID)) {
		if !u.IsOf(n) || u.IsBMC() && !bmcHasFollowed {
			continue
		}
		next := *u
		next.Seen = slices.ContainsFunc(sent.Addresses, func(a inventory.SentAddress) bool { return a.Addr == u.Addr })
		if next.Reserved && !next.Seen {
			tx.Delete(u)
		} else if next != *u {
			tx.Put(&next)
		}
	}
}

// hasConfiguredBMC reports whether the last boot has configured the BMC without a problem.
func hasConfiguredBMC(s inventory.Status) bool {
	mayBeOfBMC := func(t problem.Topic) bool {
		return slices.Contains([]problem.Kind{problem.BMC, problem.More, problem.Unknown}, t.Kind)
	}
	hasProblem := len(s.Topics) < len(s.Problems) || slices.ContainsFunc(s.Topics, mayBeOfBMC)
	return !hasProblem && len(s.Boots) > 0 && history.Reached(s.Boots[len(s.Boots)-1], plan.StageSetupBMC)
}

// recordSighting ends the old addresses of an interface that has answered at its present address.
func recordSighting(tx *inventory.Tx, s inventory.Sighting) {
	n, ok := tx.NodeByID(s.Node)
	if !ok || n.MAC != s.MAC || !tx.IsNews(s) {
		return
	}
	if !isProof(tx, n, s) {
		return
	}
	use(tx, n, s.Interface, s.Addr, func(u *inventory.UsedAddress) { u.Seen = true })
	if u, ok := tx.Used(s.Addr); !ok || !u.IsOf(n) || u.Reserved {
		return // a machine at an old address may be about to take a later one
	}
	for _, u := range slices.Collect(tx.UsedBy(n.ID)) {
		if s.Replaces(u) {
			tx.Delete(u)
		}
	}
}

// isProof reports whether a sighting shows the present addresses of a machine. An answer must come from the operating system, because
// iPXE and the installer have the new address before the disk.
func isProof(tx *inventory.Tx, n *inventory.Node, s inventory.Sighting) bool {
	status := tx.StoredStatus(n.ID)
	if s.Interface == inventory.BMC {
		return true
	}
	if s.Firmware { // unless an installer has received addresses since
		return !slices.ContainsFunc(status.Sent, func(sent inventory.Sent) bool { return sent.At.After(s.At) })
	}
	from, runs := history.RunsFrom(n, &status)
	return runs && s.At.After(from) && s.At.After(status.Time)
}
