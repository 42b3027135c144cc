package oci

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/clustervision/luna/internal/bounded"
)

// maxDocument is the maximum size of an index, a manifest or a configuration. Registries accept manifests of 4 MiB.
const maxDocument = 16 << 20

// Options are the options of [Open].
type Options struct {
	Access
	// Platform selects an image of an index, as OS/ARCHITECTURE or OS/ARCHITECTURE/VARIANT. "" is the platform of this machine.
	Platform string
	// Scratch is a directory for the decompressed copy of a compressed archive.
	Scratch string
}

// Image is an image that is ready to be unpacked. The caller must close it.
type Image struct {
	// Digest identifies the content. It is the digest that a registry or an OCI layout has for the name, the ID of the image
	// in a Docker archive, or the SHA-256 of a tar file.
	Digest string

	layers []layer
	plain  bool // the only layer is a tar file of an image directory
	close  func()
}

// layer is a tar with changes of the image directory, possibly compressed.
type layer struct {
	open   func() (io.ReadCloser, error)
	size   int64
	digest v1.Hash // of the stored bytes; empty in a Docker archive
	diffID v1.Hash // of the decompressed tar; only in a Docker archive
}

// Open finds the image of a source. The context must last until the image is unpacked.
func Open(ctx context.Context, s Source, o Options) (*Image, error) {
	platform, err := parsePlatform(o.Platform)
	if err != nil {
		return nil, err
	}
	image := &Image{close: func() {}}
	if s.Path == "" {
		err = image.fromRegistry(ctx, s, o.Access, platform)
	} else {
		err = image.fromPath(ctx, s, o.Scratch, platform)
	}
	if err != nil {
		image.Close()
		return nil, err
	}
	return image, nil
}

// Close releases the files and the connections of the image.
func (i *Image) Close() { i.close() }

func parsePlatform(text string) (v1.Platform, error) {
	p, err := v1.ParsePlatform(cmp.Or(text, "linux/"+runtime.GOARCH))
	if err != nil || p.OS != "linux" || p.Architecture == "" {
		return v1.Platform{}, fmt.Errorf("'%s' is not a platform of nodes: write for example linux/amd64, linux/amd64/v2 or linux/arm64", text)
	}
	p.Architecture = cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[p.Architecture], p.Architecture)
	return *p, nil
}

// store has the parts of images by their digests. The readers need not verify the digests.
type store interface {
	manifest(v1.Hash) (io.ReadCloser, error)
	blob(v1.Hash) (io.ReadCloser, error)
}

// document is an index or a manifest, of OCI or of Docker.
type document struct {
	SchemaVersion int             `json:"schemaVersion"`
	Manifests     []v1.Descriptor `json:"manifests"`
	Config        v1.Descriptor   `json:"config"`
	Layers        []v1.Descriptor `json:"layers"`
}

// configuration is the configuration of an image.
type configuration struct {
	v1.Platform
	RootFS v1.RootFS `json:"rootfs"`
}

// follow finds the layers for a platform, starting at an index or a manifest.
func (i *Image) follow(s store, d document, platform v1.Platform) error {
	for depth := 0; len(d.Manifests) > 0; depth++ {
		if depth == maxIndexes {
			return fmt.Errorf("the image has more than %d levels of indexes", maxIndexes)
		}
		next, err := choosePlatform(s, d.Manifests, platform)
		if err == nil {
			d, err = readDocument[document](s.manifest, next.Digest)
		}
		if err != nil {
			return err
		}
	}
	if d.SchemaVersion != 2 {
		return fmt.Errorf("the manifest has the obsolete schema %d: convert the image with skopeo copy --format oci", d.SchemaVersion)
	}
	if !d.Config.MediaType.IsConfig() {
		return fmt.Errorf("the source is not a container image: its configuration has the type '%s'", d.Config.MediaType)
	}
	c, err := readDocument[configuration](s.blob, d.Config.Digest)
	if err != nil {
		return err
	}
	for _, l := range d.Layers {
		if strings.Contains(string(l.MediaType), "encrypted") {
			return errors.New("the image is encrypted: decrypt it with skopeo copy --decryption-key")
		}
		i.layers = append(i.layers, layer{size: l.Size, digest: l.Digest, open: func() (io.ReadCloser, error) { return s.blob(l.Digest) }})
	}
	return c.check(platform)
}

// check refuses an image for another machine. Many images do not name their variant, and some name no platform.
func (c configuration) check(want v1.Platform) error {
	if cmp.Or(c.OS, want.OS) != want.OS || cmp.Or(c.Architecture, want.Architecture) != want.Architecture {
		return fmt.Errorf("the image is for %s, not for %s: use another image, or --platform", c.Platform, want)
	}
	return nil
}

// readDocument reads and verifies a JSON document.
func readDocument[T any](open func(v1.Hash) (io.ReadCloser, error), digest v1.Hash) (v T, err error) {
	r, err := open(digest)
	if err != nil {
		return v, err
	}
	defer r.Close()
	if _, err = decode(verify(r, digest), &v); err != nil {
		err = fmt.Errorf("read %s: %w", digest, err)
	}
	return v, err
}

// decode reads a JSON document into v, and returns its digest.
func decode(r io.Reader, v any) (v1.Hash, error) {
	text, err := bounded.ReadAll(r, maxDocument)
	if errors.Is(err, bounded.ErrTooLong) {
		err = fmt.Errorf("the document has more than %d MiB", maxDocument>>20)
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	digest, _, _ := v1.SHA256(bytes.NewReader(text)) // reading memory cannot fail
	return digest, err
}

// verifier is a reader that returns an error in place of io.EOF if the data has another digest.
type verifier struct {
	r    io.Reader
	hash hash.Hash
	want v1.Hash
}

// verify returns a verifier, or r for an empty digest. Package v1 accepts only digests with a known algorithm.
func verify(r io.Reader, want v1.Hash) io.Reader {
	if want.Hex == "" {
		return r
	}
	h, err := v1.Hasher(want.Algorithm)
	if err != nil {
		h = sha256.New() // never matches
	}
	return &verifier{r: r, hash: h, want: want}
}

func (v *verifier) Read(b []byte) (int, error) {
	n, err := v.r.Read(b)
	v.hash.Write(b[:n])
	if errors.Is(err, io.EOF) {
		if got := hex.EncodeToString(v.hash.Sum(nil)); got != v.want.Hex {
			err = fmt.Errorf("the data is damaged: its digest is %s:%s, not %s", v.want.Algorithm, got, v.want)
		}
	}
	return n, err
}
