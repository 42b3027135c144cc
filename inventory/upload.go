package inventory

import (
	"iter"
	"slices"
	"time"
)

// MaxUpload limits the size of a file for netboot entries, in bytes.
const MaxUpload = 16 << 30

// Upload is an artifact for netboot entries, with the heads that have it.
type Upload struct {
	UploadFacts
	Holders []ID `json:"holders"` // sorted; may contain removed heads: see [Inventory.HoldersOf]
	// Until is the time up to which the heads keep the file without an entry, by the clock of the cluster.
	Until time.Time `json:"until"`
}

// UploadFacts describes the content of an upload.
type UploadFacts struct {
	SHA256 string `json:"sha256"`
	Size   int64  `json:"size"`
	EFI    string `json:"efi,omitempty"`    // architecture of an EFI program, as iPXE names it
	Signed bool   `json:"signed,omitempty"` // the EFI program has a signature
	Linux  bool   `json:"linux,omitempty"`  // the file has the boot header of Linux for x86
}

// RecordUpload records whether a head has an upload.
type RecordUpload struct {
	UploadFacts
	Head string `json:"head"`
	Held bool   `json:"held,omitempty"`
}

// Validate implements Command.
func (c RecordUpload) Validate() error { return nil }

// Upload returns the upload with a hash.
func (inv *Inventory) Upload(sha256 string) (*Upload, bool) {
	return get[Upload](inv, tUpload, "id", nameKey(sha256))
}

// Uploads returns all uploads.
func (inv *Inventory) Uploads() iter.Seq[*Upload] { return each[Upload](inv, tUpload, "id") }

// UsedUploads returns the hashes of the files of all netboot entries.
func (inv *Inventory) UsedUploads() map[string]bool {
	used := map[string]bool{}
	for entry := range inv.Netboots() {
		for _, f := range entry.AllFiles() {
			used[f.SHA256] = true
		}
	}
	return used
}

// UnusedUploads returns the uploads that wait for their entry, or for an undo.
func (inv *Inventory) UnusedUploads() []*Upload {
	used := inv.UsedUploads()
	return slices.DeleteFunc(slices.Collect(inv.Uploads()), func(u *Upload) bool { return used[u.SHA256] })
}

// HoldersOf returns the heads that have all the files.
func (inv *Inventory) HoldersOf(files ...NetbootFile) (holders []*Head) {
	for h := range inv.Heads() {
		lacks := func(f NetbootFile) bool {
			u, ok := inv.Upload(f.SHA256)
			return !ok || !slices.Contains(u.Holders, h.ID)
		}
		if !h.Witness && !slices.ContainsFunc(files, lacks) {
			holders = append(holders, h)
		}
	}
	return holders
}
