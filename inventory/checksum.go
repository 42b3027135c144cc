package inventory

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
)

// Hashes returns the hash of each stored record, with the size of the record in bytes. The checksum of the state is the
// sum of the hashes. Heads of different releases compare checksums, so the hashes are a part of the format.
func (inv *Inventory) Hashes() iter.Seq2[uint64, int] {
	return func(yield func(uint64, int) bool) {
		for _, table := range tableOrder {
			for o := range inv.scan(table, "id", nil) {
				if !yield(inv.hash(table, o)) {
					return
				}
			}
		}
	}
}

// Checksum computes the checksum from all records.
func (inv *Inventory) Checksum() (sum uint64) {
	for hash := range inv.Hashes() {
		sum += hash
	}
	return sum
}

// ChecksumChange returns what the Tx adds to the checksum. Only the changed records are read. The Tx must not change
// the format.
func ChecksumChange(tx *Tx) (change uint64) {
	for _, m := range tx.mutations() {
		before, _ := tx.hash(m.Table, m.Before)
		after, _ := tx.hash(m.Table, m.After)
		change += after - before
	}
	return change
}

// hash returns the hash and the size of a record, or zeros for nil.
func (inv *Inventory) hash(table string, o any) (hash uint64, size int) {
	if o == nil {
		return 0, 0
	}
	h := sha256.New()
	write := func(b []byte) {
		h.Write(b)
		size += len(b)
	}
	write([]byte(table))
	if e, ok := o.(*Entry); ok { // an entry can have many megabytes, and is encoded in parts
		for i := range e.Changes {
			write(inv.Marshal(&e.Changes[i]))
		}
		rest := *e
		rest.Changes, o = nil, &rest
	}
	write(inv.Marshal(o))
	return binary.BigEndian.Uint64(h.Sum(nil)), size
}
