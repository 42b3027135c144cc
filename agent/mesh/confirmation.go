package mesh

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/inventory"
)

// confirmationFile stores the time of the last confirmation. A restart of the agent must not prolong the
// time for which a head without a leader serves nodes.
type confirmationFile struct {
	path  string
	saved time.Time
}

// update writes the file, at most once a minute.
func (f *confirmationFile) update(at time.Time, log *slog.Logger) {
	if at.Sub(f.saved) < time.Minute {
		return
	}
	f.saved = at
	text, err := at.UTC().MarshalText()
	if err == nil {
		err = atomicfile.Save(f.path, text)
	}
	if err != nil {
		log.Debug("cannot store the time of the last confirmation", "err", err) // Mesh.watchDisk warns of the disk
	}
}

// age returns the time since the last confirmation. For an unreadable file, age returns the longest time
// of interest: the head then serves no node before the next confirmation.
func (f *confirmationFile) age(log *slog.Logger) time.Duration {
	text, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0 // a new head
	}
	var at time.Time
	if err == nil {
		err = at.UnmarshalText(text)
	}
	if err != nil {
		log.Warn("cannot read the time of the last confirmation: no node is served before the head has caught up", "err", err)
		return inventory.RetiredFor
	}
	return time.Since(at).Abs() // a time in the future means a wrong clock
}
