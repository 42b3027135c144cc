package inventory

import "time"

// Each derived password of a BMC has a number, and no number is used twice. The record of the BMC counts the numbers. A restore loses
// a part of this count, so the numbers then continue at the time of the restore.

// PasswordNumbers has the lowest number for a new password.
type PasswordNumbers struct {
	First int `json:"first"`
	// Former is the value of First in the backup. The passwords that BMCs have got since the backup follow this number.
	Former int `json:"former"`
}

// SkipPasswordNumbers ends all numbers that BMCs may have got without a record.
func (tx *Tx) SkipPasswordNumbers(at time.Time) {
	c, ok := tx.Cluster()
	if !ok {
		return
	}
	next := *c
	next.BMCNumbers = PasswordNumbers{First: max(c.BMCNumbers.First+1, int(at.UnixMilli())), Former: c.BMCNumbers.First}
	tx.Put(&next)
}

// PasswordNumbers returns the numbers of the cluster.
func (inv *Inventory) PasswordNumbers() PasswordNumbers {
	if c, ok := inv.Cluster(); ok {
		return c.BMCNumbers
	}
	return PasswordNumbers{}
}

// After returns the number that follows the last number of a BMC.
func (p PasswordNumbers) After(last int) int { return max(last+1, p.First) }
