package squashfs

import (
	"context"
	"io"

	"github.com/clustervision/luna/image/artifact"
)

// Store adds the squashfs of a tar artifact of an image to a store, and returns its hash. Store copies the blocks that earlier
// files in the store have, and gives the same bytes as [Convert]. After an error the store is unchanged.
func Store(ctx context.Context, tarZst io.Reader, s *artifact.Store, image string, withZstd bool) (sum string, err error) {
	z, err := newCompressor(withZstd)
	if err != nil {
		return "", err
	}
	return store(ctx, tarZst, s, image, z)
}

func store(ctx context.Context, tarZst io.Reader, s *artifact.Store, image string, z compressor) (sum string, err error) {
	draft, err := s.Create()
	if err != nil {
		return "", err
	}
	defer s.Discard(draft) //nolint:errcheck // does nothing after Commit; before it, the first error counts
	cache := artifact.OpenBlocks(s, image)
	defer cache.Close()
	if err := convert(ctx, tarZst, draft, z, cache); err != nil {
		return "", err
	}
	if sum, err = s.Commit(ctx, draft); err != nil {
		return "", err
	}
	cache.Save(sum)
	return sum, nil
}
