package inventory

import (
	"bytes"
	"maps"
)

// This file has what only the entries of old formats need, like the files replay*.go of package fsm.

// The first format of each rule.
const (
	formatKeptRefusals    = 9  // the refused logins of a BMC outlast its node
	formatOrderedKernopts = 9  // kernopts+ and kernopts- keep repeated and quoted options
	formatRetiredLeases   = 9  // an address can be retired for a node and for a lease of the same machine
	formatRetiredIPv6     = 10 // IPv6 addresses are retired
)

// predates reports whether a command is from before a format.
func (tx *Tx) predates(format int) bool { return tx.Format() < format }

// isConversion reports whether a change only adds what format 12 stores about versions. The log must not offer its undo.
func (tx *Tx) isConversion(m mutation) bool {
	converts := tx.base.Format() < FormatGroupVersions && !tx.predates(FormatGroupVersions)
	if !converts || m.Before == nil || m.After == nil || (m.Table != tGroup && m.Table != tOSImage) {
		return false
	}
	return bytes.Equal(tx.base.Marshal(m.Before), tx.base.Marshal(m.After))
}

// hasAutomatic reports whether the envelopes of a format have the field Automatic.
func hasAutomatic(format int) bool { return format >= 11 }

// IntoFormat is [Patch.Into] with the rules of a format. The state machine needs it for objects with kernel options.
func (p Patch[T]) IntoFormat(dst any, format int) { p.into(dst, format >= formatOrderedKernopts) }

// keepCacheOfFormat1 continues the search for free addresses of the last command. A head that has read a snapshot has no cache,
// so later formats use the cache only within a Tx.
func (tx *Tx) keepCacheOfFormat1() {
	if tx.Format() == 1 {
		maps.Copy(tx.taken, tx.base.taken)
	}
}
