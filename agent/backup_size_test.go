package agent_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/test/agenttest"
)

// TestRestoreOfALargeCluster restores more networks than a document can have. In the soak, the backup also has more than
// 200 MB, and the snapshot has more than 256 MB.
func TestRestoreOfALargeCluster(t *testing.T) {
	t.Parallel()
	comment, random := make([]byte, soak.Size(3, 210<<10)), rand.NewChaCha8([32]byte{})
	first := agenttest.Mesh(t, 1)[0]
	inv := first.View()
	first.Stop(t)
	tx := inv.Begin()
	var last *inventory.Network
	for i := range inventory.MaxCompared + 1 {
		_, _ = random.Read(comment) // never fails
		last = &inventory.Network{ID: tx.NewID(), Name: fmt.Sprint("net", i)}
		noError(t, last.Prefix.UnmarshalText(fmt.Appendf(nil, "10.%d.%d.0/24", i/256, i%256)))
		last.NSIP, last.Comment = last.Prefix.Addr().Next(), new(base64.StdEncoding.EncodeToString(comment))
		tx.Put(last)
	}
	file, err := backup.Make(backup.Header{}, tx.Commit(inv.Index))
	noError(t, err)
	for range 2 { // the second head restores the backup of the first head
		h := agenttest.Start(t, "h1")
		_, err = h.Restore(t.Context(), file)
		noError(t, err)
		if n, ok := h.View().Network(last.Name); !ok || *n.Comment != *last.Comment {
			t.Fatal("the last network is missing, or has a different comment")
		}
		file, err = h.Backup(t.Context())
		noError(t, err)
		h.Stop(t)
	}
}
