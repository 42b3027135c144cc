package fsm

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

func recordUpload(tx *inventory.Tx, c inventory.RecordUpload) error {
	head, ok := tx.Head(c.Head)
	if !ok {
		return inventory.NotFound("head", c.Head)
	}
	u := inventory.Upload{UploadFacts: c.UploadFacts}
	if known, ok := tx.Upload(c.SHA256); ok {
		u = *known
	}
	u.Holders = slices.DeleteFunc(slices.Clone(u.Holders), func(id inventory.ID) bool { return id == head.ID })
	if c.Held {
		u.Holders = union(u.Holders, head.ID)
	}
	keepUpload(tx, u)
	return nil
}

// keepUpload stores an upload for as long as the versions of a deleted osimage, even if no entry uses it.
func keepUpload(tx *inventory.Tx, u inventory.Upload) {
	u.Until = tx.Clock().Add(inventory.DeletedFor + inventory.MaxAdvance)
	tx.Put(&u)
}

// followUploads keeps the former files of changed and deleted netboot entries for an undo.
func followUploads(tx *inventory.Tx) {
	for was := range inventory.Changed[inventory.Netboot](tx) {
		if was == nil {
			continue
		}
		for _, f := range was.AllFiles() {
			if u, ok := tx.Upload(f.SHA256); ok {
				keepUpload(tx, *u)
			}
		}
	}
}

func forgetUploads(tx *inventory.Tx) {
	for _, u := range tx.UnusedUploads() {
		if !tx.Clock().Before(u.Until) {
			tx.Delete(u)
		}
	}
}
