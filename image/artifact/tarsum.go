package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
)

// TarSum returns the SHA-256 of the tar in an artifact. Releases split and compress a tar in different ways, but the same
// tree has the same tar.
func TarSum(ctx context.Context, r io.Reader) (string, error) {
	decompress, stop, err := decompressor()
	if err != nil {
		return "", err
	}
	defer stop()
	h := sha256.New()
	err = readFrames(r, func(frame []byte) error {
		chunk, err := decompress(frame)
		if err != nil {
			return err
		}
		h.Write(chunk)
		tarBuffers.put(chunk)
		return context.Cause(ctx)
	})
	return hex.EncodeToString(h.Sum(nil)), err
}
