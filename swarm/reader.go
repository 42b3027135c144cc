package swarm

import (
	"context"
	"io"
)

// reader reads an artifact in order during the download.
type reader struct {
	c       *content
	ctx     context.Context // ends with the download, or with Close
	cancel  context.CancelFunc
	moved   func(piece int)   // called with the index of the next piece
	explain func(error) error // adds the name of the artifact to an error
	pos     int64
}

// Read blocks until the next piece is verified. Read returns io.EOF only after the whole file is
// verified, so a caller that has read up to io.EOF has the right data.
func (r *reader) Read(p []byte) (int, error) {
	if r.pos == r.c.desc.Size {
		if err := r.c.waitVerified(r.ctx); err != nil {
			return 0, r.explain(causeOr(r.ctx, err))
		}
		return 0, io.EOF
	}
	i := int(r.pos / r.c.desc.PieceLength)
	if r.pos == r.c.desc.offset(i) {
		r.moved(i)
	}
	if err := r.c.waitPiece(r.ctx, i); err != nil {
		return 0, r.explain(causeOr(r.ctx, err))
	}
	end := r.c.desc.offset(i) + r.c.desc.pieceSize(i)
	n, err := r.c.file.ReadAt(p[:min(int64(len(p)), end-r.pos)], r.pos)
	r.pos += int64(n)
	if n > 0 || err == nil {
		return n, nil
	}
	return 0, r.explain(err)
}

// WriteTo lets [io.Copy] use large blocks.
func (r *reader) WriteTo(w io.Writer) (int64, error) { return copyBlocks(w, r) }

// Close ends a blocked Read. The download continues.
func (r *reader) Close() error {
	r.cancel()
	return nil
}
