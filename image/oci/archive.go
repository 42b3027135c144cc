package oci

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	ociIndex    = "index.json"
	dockerIndex = "manifest.json"
	// maxLinks is the number of links that are followed in an archive. Docker writes a repeated layer as a link.
	maxLinks = 8
)

// files opens a file of an archive or a layout, and returns its size.
type files func(name string) (io.ReadCloser, int64, error)

func (f files) manifest(h v1.Hash) (io.ReadCloser, error) { return f.blob(h) }

func (f files) blob(h v1.Hash) (io.ReadCloser, error) {
	r, _, err := f(path.Join("blobs", h.Algorithm, h.Hex))
	return r, err
}

// read reads a JSON file into v, and returns its digest.
func (f files) read(name string, v any) (digest v1.Hash, err error) {
	r, _, err := f(name)
	if err != nil {
		return digest, err
	}
	defer r.Close()
	if digest, err = decode(r, v); err != nil {
		err = fmt.Errorf("read %s: %w", name, err)
	}
	return digest, err
}

// fromPath opens an OCI layout, an archive or a tar file of an image directory.
func (i *Image) fromPath(ctx context.Context, s Source, scratch string, platform v1.Platform) error {
	info, err := os.Stat(s.Path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		if _, err := os.Stat(path.Join(s.Path, ociIndex)); err != nil {
			return fmt.Errorf("the directory is not an OCI layout, because it has no %s: to use it as an image directory, run luna osimage add NAME path=%s", ociIndex, s.Path)
		}
		return i.fromLayout(inDirectory(s.Path), s.name, platform)
	case !info.Mode().IsRegular():
		return errors.New("the source is not a regular file: save the image in a file on the head")
	}
	file, err := os.Open(s.Path)
	if err != nil {
		return err
	}
	i.close = func() { file.Close() }
	whole := func() io.Reader { return reader{ctx, io.NewSectionReader(file, 0, info.Size())} }
	isImage, err := holdsImages(whole())
	switch {
	case err != nil:
		return err
	case !isImage && (s.name != "" || s.prefix != "" && s.prefix != "file://"):
		return fmt.Errorf("%s is a tar file of a root file system, not an archive of images: use only the name of the file", s.Path)
	case !isImage:
		digest, _, err := v1.SHA256(whole())
		i.Digest, i.plain = digest.String(), true
		i.layers = []layer{{size: info.Size(), digest: digest, open: func() (io.ReadCloser, error) { return io.NopCloser(whole()), nil }}}
		return err
	}
	seekable, err := uncompressed(ctx, file, scratch)
	if err != nil {
		return err
	}
	if seekable != file {
		i.close = func() { file.Close(); seekable.Close() }
	}
	f, err := inArchive(seekable)
	if err != nil {
		return err
	}
	// Docker 25 writes both indexes. Its OCI index can name platforms that the archive does not contain.
	if _, _, err := f(dockerIndex); s.prefix == dockerArchive || err == nil && !strings.HasPrefix(s.prefix, "oci") {
		return i.fromDocker(f, s.name, platform)
	}
	return i.fromLayout(f, s.name, platform)
}

// archiveMember matches the names at the top of OCI and Docker archives.
var archiveMember = regexp.MustCompile(`^(blobs|oci-layout|index\.json|manifest\.json|repositories|(sha256:)?[0-9a-f]{64}(\.[a-z.]+)?)(/|$)`)

// holdsImages reports whether a tar is an archive of images, and not an image directory. The first name decides.
func holdsImages(r io.Reader) (bool, error) {
	plain, _, err := Decompress(r)
	if err != nil {
		return false, err
	}
	defer plain.Close()
	for entries := tar.NewReader(plain); ; {
		hdr, err := entries.Next()
		if err != nil {
			return false, fmt.Errorf("the file is empty or not a tar file (%w): import an OCI archive, a Docker archive, or a tar file of a root file system", err)
		}
		if name := cleanName(hdr.Name); name != "" && hdr.Typeflag != tar.TypeXGlobalHeader {
			return archiveMember.MatchString(name), nil
		}
	}
}

// cleanName returns the name of an entry without "./", "/" and "../" at the start. The root has the name "".
func cleanName(name string) string { return path.Clean("/" + name)[1:] }

// uncompressed returns the file, or a decompressed copy without a name. The parts of an archive can have any order.
func uncompressed(ctx context.Context, file *os.File, scratch string) (*os.File, error) {
	plain, compressor, err := Decompress(reader{ctx, file})
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	if compressor == "" {
		return file, nil
	}
	copied, err := os.CreateTemp(scratch, "archive")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(copied.Name()); err == nil {
		_, err = io.Copy(copied, struct{ io.Reader }{plain})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("decompress the archive: %w", err), copied.Close())
	}
	return copied, nil
}

func inDirectory(dir string) files {
	return func(name string) (io.ReadCloser, int64, error) {
		info, err := os.Stat(path.Join(dir, name))
		if err != nil || !info.Mode().IsRegular() {
			return nil, 0, fmt.Errorf("the layout is incomplete: it has no file %s", name)
		}
		f, err := os.Open(path.Join(dir, name))
		return f, info.Size(), err
	}
}

// inArchive reads the headers of an uncompressed tar.
func inArchive(file *os.File) (files, error) {
	type member struct {
		offset, size int64
		link         string
	}
	members := map[string]member{}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	for entries := tar.NewReader(file); ; {
		hdr, err := entries.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("the archive is damaged or incomplete: %w", err)
		}
		m := member{size: hdr.Size, link: hdr.Linkname}
		if hdr.Typeflag == tar.TypeSymlink {
			m.link = path.Join(path.Dir(hdr.Name), hdr.Linkname) //nolint:gosec // only a key of members
		}
		if m.offset, err = file.Seek(0, io.SeekCurrent); err != nil {
			return nil, err
		}
		members[cleanName(hdr.Name)] = m
	}
	return func(name string) (io.ReadCloser, int64, error) {
		m, ok := members[cleanName(name)]
		for range maxLinks {
			if m.link != "" {
				m, ok = members[cleanName(m.link)]
			}
		}
		if !ok || m.link != "" {
			return nil, 0, fmt.Errorf("the archive is incomplete: %s: %w", name, fs.ErrNotExist)
		}
		return io.NopCloser(io.NewSectionReader(file, m.offset, m.size)), m.size, nil
	}, nil
}

// fromLayout opens an image of an OCI layout.
func (i *Image) fromLayout(f files, wanted string, platform v1.Platform) error {
	var index document
	if _, err := f.read(ociIndex, &index); err != nil {
		return err
	}
	all := index.Manifests
	if wanted == "" {
		all = onlyImage(f, all, platform)
	}
	if wanted != "" || slices.ContainsFunc(all, func(d v1.Descriptor) bool { return d.Platform == nil || namesOf(d)[0] != namesOf(all[0])[0] }) {
		var err error
		if all, err = chooseName(all, namesOf, wanted); err != nil {
			return err
		}
	}
	top, err := choosePlatform(f, all, platform)
	if err != nil {
		return err
	}
	i.Digest = top.Digest.String()
	return i.follow(f, document{Manifests: []v1.Descriptor{top}}, platform)
}

// onlyImage reduces entries with the same name to the image for a platform, if there is exactly one.
func onlyImage(f files, all []v1.Descriptor, platform v1.Platform) []v1.Descriptor {
	if len(all) < 2 || slices.ContainsFunc(all, func(d v1.Descriptor) bool { return namesOf(d)[0] != namesOf(all[0])[0] }) {
		return all
	}
	in := inspector{store: f}
	err := in.inspect(all, 0)
	fit, _ := sortOut(in.images, platform)
	fit = append(fit, in.universal...)
	if err != nil || len(fit) != 1 {
		return all
	}
	return fit
}

// namesOf returns the names of an entry in the index of a layout. They can be empty.
func namesOf(d v1.Descriptor) []string {
	return []string{d.Annotations["org.opencontainers.image.ref.name"], d.Annotations["io.containerd.image.name"]}
}

// chooseName returns the images with the wanted name, or the only image if no name is wanted.
func chooseName[T any](all []T, names func(T) []string, wanted string) (chosen []T, _ error) {
	if wanted == "" && len(all) == 1 {
		return all, nil
	}
	var known []string
	for _, image := range all {
		has := slices.DeleteFunc(names(image), func(n string) bool { return n == "" })
		if known = append(known, has...); slices.ContainsFunc(has, func(n string) bool { return sameName(n, wanted) }) {
			chosen = append(chosen, image)
		}
	}
	switch {
	case wanted == "":
		return nil, fmt.Errorf("the source has %d images: append a colon and one of the names [%s]", len(all), strings.Join(known, ", "))
	case chosen == nil:
		return nil, fmt.Errorf("the source has no image '%s': its names are [%s]", wanted, strings.Join(known, ", "))
	}
	return chosen, nil
}

// sameName reports whether two names mean the same image, such as "debian" and "docker.io/library/debian:latest".
func sameName(a, b string) bool {
	tagA, errA := name.NewTag(strings.TrimPrefix(a, "localhost/"))
	tagB, errB := name.NewTag(strings.TrimPrefix(b, "localhost/"))
	return a == b || errA == nil && errB == nil && tagA.Name() == tagB.Name()
}

// savedImage is an entry in the index of a Docker archive.
type savedImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// fromDocker opens an image of a Docker archive.
func (i *Image) fromDocker(f files, wanted string, platform v1.Platform) error {
	var all []savedImage
	if _, err := f.read(dockerIndex, &all); err != nil {
		return err
	}
	all, err := chooseName(all, func(s savedImage) []string { return s.RepoTags }, wanted)
	if err != nil {
		return err
	}
	var c configuration
	id, err := f.read(all[0].Config, &c)
	if err != nil {
		return err
	}
	if named := hexDigest.FindString(all[0].Config); named != "" && named != id.Hex || len(c.RootFS.DiffIDs) != len(all[0].Layers) {
		return fmt.Errorf("the archive is damaged: %s is not the configuration of the image", all[0].Config)
	}
	i.Digest = id.String()
	for n, file := range all[0].Layers {
		r, size, err := f(file)
		if err != nil {
			return err
		}
		r.Close()
		i.layers = append(i.layers, layer{size: size, diffID: c.RootFS.DiffIDs[n], open: func() (io.ReadCloser, error) {
			r, _, err := f(file)
			return r, err
		}})
	}
	return c.check(platform)
}

var hexDigest = regexp.MustCompile(`[0-9a-f]{64}`)
