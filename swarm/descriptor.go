package swarm

import (
	"bytes"
	"context"
	"crypto/sha1" //nolint:gosec // BitTorrent identifies pieces by SHA-1; BLAKE3 or SHA-256 protects the data
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/anacrolix/torrent/bencode"
	"github.com/zeebo/blake3"
	"golang.org/x/sync/errgroup"
)

const (
	minPiece     = 32 << 10 // with smaller pieces the protocol overhead is too large
	maxPiece     = 4 << 20  // with larger pieces a node waits too long for its first complete piece
	targetPieces = 1024     // the piece protocol delays each successor by one piece
	maxPieces    = 2048     // limits the hashes of a large artifact to about 100 KB
	hashLen      = sha1.Size
	strongLen    = 32 // of BLAKE3

	// Limits for descriptors from other heads.
	minValidPiece  = 16 << 10
	maxValidPiece  = 64 << 20
	maxValidPieces = 1 << 16
)

// ErrDescriptor is wrapped by all errors of [Descriptor.Validate].
var ErrDescriptor = errors.New("bad descriptor")

// Descriptor has the data for fetching and verifying an artifact. A descriptor is created by [Describe], never
// changes, and is sent as JSON.
type Descriptor struct {
	// Name is a file name without a path, for other BitTorrent clients.
	Name string `json:"name"`
	// Size is the size in bytes.
	Size int64 `json:"size"`
	// SHA256 is the hash of the whole file: 64 lower-case hex digits.
	SHA256 string `json:"sha256"`
	// PieceLength is the length in bytes of all pieces except the last: a power of two.
	PieceLength int64 `json:"piece_length"`
	// Pieces has the SHA-1 of each piece, 20 bytes each, in order.
	Pieces []byte `json:"pieces"`
	// InfoHash identifies the artifact in BitTorrent: 40 lower-case hex digits, the SHA-1 of the info
	// dictionary. The dictionary contains the fields above, so Validate detects damage of every field.
	InfoHash string `json:"info_hash"`
	// PiecesBLAKE3 has the BLAKE3 of each piece, 32 bytes each, in order. The BLAKE3 of InfoHash and these hashes follows, so
	// Validate detects damage. Descriptors of older releases have no such hashes.
	PiecesBLAKE3 []byte `json:"pieces_blake3,omitempty"`
}

// infoDict is the info dictionary (BEP 3). The key sha256 is an extension and ignored by foreign clients.
type infoDict struct {
	Length      int64  `bencode:"length"`
	Name        string `bencode:"name"`
	PieceLength int64  `bencode:"piece length"`
	Pieces      []byte `bencode:"pieces"`
	Private     int    `bencode:"private"` // BEP 27: no DHT and no peer exchange
	SHA256      string `bencode:"sha256"`
}

// torrentFile is a .torrent file (BEP 3, 12 and 19).
type torrentFile struct {
	Announce     string        `bencode:"announce,omitempty"`
	AnnounceList [][]string    `bencode:"announce-list,omitempty"`
	Info         bencode.Bytes `bencode:"info"`
	URLList      []string      `bencode:"url-list,omitempty"`
}

// Describe reads the file at path and returns its descriptor. An empty file is an error.
func Describe(ctx context.Context, path, name string) (Descriptor, error) {
	return DescribeKnown(ctx, path, name, "")
}

// DescribeKnown is [Describe] for a file whose SHA-256 the caller has computed already. For "", DescribeKnown computes the hash.
func DescribeKnown(ctx context.Context, path, name, sum string) (Descriptor, error) {
	d, err := describe(ctx, path, name, sum)
	if err != nil {
		return Descriptor{}, fmt.Errorf("describe %s: %w", name, err)
	}
	return d, nil
}

func describe(ctx context.Context, path, name, sum string) (Descriptor, error) {
	f, err := os.Open(path)
	if err != nil {
		return Descriptor{}, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return Descriptor{}, err
	}
	if !st.Mode().IsRegular() || st.Size() == 0 {
		return Descriptor{}, fmt.Errorf("%s is not a file with content", path)
	}
	d := Descriptor{Name: name, Size: st.Size(), SHA256: sum, PieceLength: pieceLength(st.Size())}
	if err := d.hash(ctx, f); err != nil {
		return Descriptor{}, fmt.Errorf("read %s: %w", path, err)
	}
	info, err := d.info()
	if err != nil {
		return Descriptor{}, err
	}
	d.InfoHash = sha1Hex(info)
	d.PiecesBLAKE3 = d.withChecksum(d.PiecesBLAKE3)
	return d, d.Validate()
}

// pieceLength returns the power of two that results in about targetPieces pieces.
func pieceLength(size int64) int64 {
	// With the factor 3/4 the result is the nearest power of two, not the next larger one.
	n := int64(1) << bits.Len64(uint64(size/targetPieces)*3/4)
	n = min(max(n, minPiece), maxPiece)
	for size/n > maxPieces && n < maxValidPiece {
		n *= 2
	}
	return n
}

// hash sets the hashes of the pieces, and SHA256 if it is empty. It reads r once. The pieces are hashed in parallel.
func (d *Descriptor) hash(ctx context.Context, r io.Reader) error {
	d.Pieces, d.PiecesBLAKE3 = make([]byte, d.count()*hashLen), make([]byte, d.count()*strongLen)
	buffers := sync.Pool{New: func() any { return new(make([]byte, d.PieceLength)) }}
	whole := sha256.New()
	var g errgroup.Group
	defer g.Wait() //nolint:errcheck // always nil
	g.SetLimit(min(runtime.NumCPU(), 8))
	for i := range d.count() {
		buffer := buffers.Get().(*[]byte)
		piece := (*buffer)[:d.pieceSize(i)]
		if _, err := io.ReadFull(r, piece); err != nil {
			return fmt.Errorf("the file became shorter: %w", err)
		}
		if d.SHA256 == "" {
			whole.Write(piece)
		}
		g.Go(func() error {
			defer buffers.Put(buffer)
			weak, strong := sha1.Sum(piece), blake3.Sum256(piece) //nolint:gosec // BEP 3
			copy(d.Pieces[i*hashLen:], weak[:])
			copy(d.PiecesBLAKE3[i*strongLen:], strong[:])
			return nil
		})
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	if d.SHA256 == "" {
		d.SHA256 = hex.EncodeToString(whole.Sum(nil))
	}
	return nil
}

// Validate checks that the descriptor is well-formed and undamaged. Errors wrap [ErrDescriptor].
func (d Descriptor) Validate() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w of artifact %q: %s", ErrDescriptor, d.Name, fmt.Sprintf(format, args...))
	}
	switch {
	case d.Name == "" || d.Name == "." || d.Name == ".." || len(d.Name) > 255 ||
		strings.ContainsAny(d.Name, "/\\\x00") || !utf8.ValidString(d.Name):
		return bad("the name is not a file name")
	case d.Size <= 0:
		return bad("the size is %d bytes", d.Size)
	case d.PieceLength < minValidPiece || d.PieceLength > maxValidPiece || bits.OnesCount64(uint64(d.PieceLength)) != 1:
		return bad("the piece length %d is not a power of two from %d to %d", d.PieceLength, minValidPiece, maxValidPiece)
	case (d.Size-1)/d.PieceLength >= maxValidPieces:
		return bad("it has more than %d pieces", maxValidPieces)
	case len(d.Pieces) != d.count()*hashLen:
		return bad("it has %d bytes of piece hashes, but its size requires %d", len(d.Pieces), d.count()*hashLen)
	}
	if sum, err := hex.DecodeString(d.SHA256); err != nil || len(sum) != sha256.Size || strings.ToLower(d.SHA256) != d.SHA256 {
		return bad("the sha256 is not 64 lower-case hex digits")
	}
	info, err := d.info()
	if err != nil {
		return bad("%v", err)
	}
	if got := sha1Hex(info); got != d.InfoHash {
		return bad("the info hash is %q, but the content has %q: the descriptor is damaged", d.InfoHash, got)
	}
	if all, n := d.PiecesBLAKE3, d.count()*strongLen; len(all) > 0 && (len(all) < n || !bytes.Equal(all, d.withChecksum(all[:n]))) {
		return bad("the blake3 hashes do not have their checksum: the descriptor is damaged")
	}
	return nil
}

// withChecksum returns the value of PiecesBLAKE3 for the hashes of the pieces.
func (d Descriptor) withChecksum(hashes []byte) []byte {
	sum := blake3.Sum256(append([]byte(d.InfoHash), hashes...))
	return slices.Concat(hashes, sum[:])
}

// Torrent returns a .torrent file for foreign BitTorrent clients. trackers are announce URLs. webseeds are URLs
// of the whole file, used in addition to peers. The same input results in the same bytes.
func (d Descriptor) Torrent(trackers, webseeds []string) ([]byte, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	info, err := d.info()
	if err != nil {
		return nil, err
	}
	m := torrentFile{Info: info, URLList: webseeds}
	if len(trackers) > 0 {
		m.Announce = trackers[0]
		m.AnnounceList = [][]string{trackers}
	}
	return bencode.Marshal(m)
}

// info returns the encoded info dictionary.
func (d Descriptor) info() ([]byte, error) {
	return bencode.Marshal(infoDict{d.Size, d.Name, d.PieceLength, d.Pieces, 1, d.SHA256})
}

// count returns the number of pieces.
func (d Descriptor) count() int { return int((d.Size + d.PieceLength - 1) / d.PieceLength) }

// offset returns the position of piece i in the file.
func (d Descriptor) offset(i int) int64 { return int64(i) * d.PieceLength }

// pieceSize returns the length of piece i in bytes.
func (d Descriptor) pieceSize(i int) int64 { return min(d.PieceLength, d.Size-d.offset(i)) }

// isStrong reports whether the hashes of the pieces prove the content. Otherwise, only the SHA-256 of the whole file does.
func (d Descriptor) isStrong() bool { return len(d.PiecesBLAKE3) > 0 }

// verify returns errWrongHash if data is not piece i. It uses the strongest hash of the descriptor.
func (d Descriptor) verify(i int, data []byte) error {
	var isRight bool
	if d.isStrong() {
		isRight = blake3.Sum256(data) == [strongLen]byte(d.PiecesBLAKE3[i*strongLen:])
	} else {
		isRight = sha1.Sum(data) == [hashLen]byte(d.Pieces[i*hashLen:]) //nolint:gosec // BEP 3
	}
	if !isRight {
		return errWrongHash
	}
	return nil
}

func sha1Hex(b []byte) string {
	sum := sha1.Sum(b) //nolint:gosec // BEP 3
	return hex.EncodeToString(sum[:])
}
