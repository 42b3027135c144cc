package swarm

import (
	"cmp"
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
	next    int               // index of the next piece
	piece   *[]byte           // buffer of the present piece
	rest    []byte            // of the present piece
}

// Read blocks until the next piece is verified. Read returns io.EOF only after the whole file is
// verified, so a caller that has read up to io.EOF has the right data.
func (r *reader) Read(p []byte) (int, error) {
	if err := r.fill(); len(r.rest) == 0 {
		return 0, cmp.Or(err, io.EOF)
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// WriteTo lets [io.Copy] write whole pieces.
func (r *reader) WriteTo(w io.Writer) (written int64, err error) {
	for {
		if err := r.fill(); len(r.rest) == 0 {
			return written, err
		}
		n, err := w.Write(r.rest)
		r.rest, written = r.rest[n:], written+int64(n)
		if err != nil {
			return written, err
		}
	}
}

// fill waits for the next piece if the present piece is read. After an error and at the end, rest is empty.
func (r *reader) fill() (err error) {
	if len(r.rest) > 0 {
		return nil
	}
	if r.piece != nil {
		r.c.pieces.buffers.Put(r.piece)
		r.piece = nil
	}
	if r.next == r.c.desc.count() {
		if err := r.c.waitVerified(r.ctx); err != nil {
			return r.explain(causeOr(r.ctx, err))
		}
		return nil
	}
	r.moved(r.next)
	if err := r.c.waitPiece(r.ctx, r.next); err != nil {
		return r.explain(causeOr(r.ctx, err))
	}
	if r.piece, err = r.c.pieces.take(r.next); err != nil {
		return r.explain(err)
	}
	r.next, r.rest = r.next+1, *r.piece
	return nil
}

// Close ends a blocked Read. The download continues.
func (r *reader) Close() error {
	r.cancel()
	return nil
}
