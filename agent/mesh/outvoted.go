package mesh

import (
	"encoding/json"
	"os"
	"slices"

	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/inventory"
)

// comparison is the result of a comparison with a remote head.
type comparison struct {
	head inventory.ID
	// difference is the remote checksum minus the local checksum. A checksum is a sum of records, so heads with the same
	// state have the same difference, also if they have answered at different indexes.
	difference uint64
	doubts     bool // the remote head doubts its own state
}

// outvoters returns the heads whose common state shows that the local state is wrong, or nil. before is the last
// result, which stays valid while these heads are silent. Nil is also the result if all states differ, because
// some head must lead for a repair.
func outvoters(before []inventory.ID, compared []comparison, damaged bool) []inventory.ID {
	own := 0 // the heads with the local state
	if !damaged {
		own = 1
	}
	groups := map[uint64][]inventory.ID{}
	largest := before
	for _, c := range compared {
		switch {
		case !damaged && c.difference == 0:
			if slices.Contains(before, c.head) {
				return nil
			}
			own++
		case !damaged || !c.doubts:
			groups[c.difference] = append(groups[c.difference], c.head)
			if len(groups[c.difference]) > len(largest) {
				largest = groups[c.difference]
			}
		}
	}
	switch {
	case len(largest) > own:
		return largest
	case len(before) == own: // for example after the removal of a head of the majority
		return before
	}
	return nil
}

// outvotersFile stores the result of outvoters beside the Raft log, because a snapshot keeps a wrong state during a restart.
type outvotersFile struct {
	path  string
	saved []inventory.ID
}

// read returns nil for a missing or damaged file. The next comparison then finds the difference again.
func (f *outvotersFile) read() []inventory.ID {
	text, err := os.ReadFile(f.path)
	if err != nil || json.Unmarshal(text, &f.saved) != nil {
		f.saved = nil
	}
	return f.saved
}

func (f *outvotersFile) write(heads []inventory.ID) error {
	if slices.Equal(heads, f.saved) {
		return nil
	}
	text, err := json.Marshal(heads)
	if err != nil {
		return err
	}
	if err := atomicfile.Save(f.path, text); err != nil {
		return err
	}
	f.saved = heads
	return nil
}
