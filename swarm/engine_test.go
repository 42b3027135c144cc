package swarm

import (
	"net/netip"
	"path/filepath"
	"sync/atomic"
	"testing"
	_ "unsafe" // for linkname
)

// selfChecks is the schedule by which the library checks its own state, and panics if the state is wrong. A process makes only the
// 1st, 2nd, 4th, 8th and so on of these checks, so a fault would end a head at a rare moment.
//
//go:linkname selfChecks github.com/anacrolix/torrent/internal/amortize.global
var selfChecks struct {
	calls    atomic.Int64
	exponent atomic.Int32
}

// The tests make each check: the next check is due after 2^64 calls, which is 0 in an int64.
func init() { selfChecks.exponent.Store(64) }

// TestRequestedPieceArrivesOtherwise completes an artifact by HTTP or the relay, while the engine still wants the last piece
// from a seeder.
func TestRequestedPieceArrivesOtherwise(t *testing.T) {
	data := randomBytes(minPiece+1, 1)
	d, path := artifactFile(t, data)
	seeder := newMachine(t, 1)
	mustSeed(t, seeder, d, path)

	c, err := openContent(d, filepath.Join(t.TempDir(), "got"), false)
	if err != nil {
		t.Fatal(err)
	}
	dl, err := newMachine(t, 2).start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	arrive := func(piece int) {
		if err := c.put(piece, data[d.offset(piece):][:d.pieceSize(piece)]); err != nil {
			t.Fatal(err)
		}
		dl.transfer.markComplete(piece)
	}
	arrive(0)
	dl.transfer.connect([]netip.AddrPort{netip.AddrPortFrom(seeder.addr, uint16(seeder.Port()))})
	eventually(t, "the engine knows the seeder", func() bool { return dl.transfer.torrent.Stats().ConnectedSeeders == 1 })
	seeder.find(d.InfoHash).transfer.torrent.DisallowDataUpload()
	dl.transfer.request(true)

	checks := selfChecks.exponent.Load()
	arrive(1)
	if selfChecks.exponent.Load() == checks {
		t.Error("the library has not checked its state, so the test is not valid")
	}
	if missing := dl.transfer.torrent.BytesMissing(); missing != 0 {
		t.Errorf("the engine still misses %d bytes", missing)
	}
}
