package oci

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

const (
	registryPrefix = "docker://"
	dockerArchive  = "docker-archive:"
)

// Source is the place of an image: a registry, or a file or directory.
type Source struct {
	prefix string // the transport, or "" if the content of the file decides
	// Path is the file or directory. It is "" for a registry.
	Path string
	// name is the reference in a registry, or selects one of the images in an archive.
	name string
}

// Parse reads a source in the syntax of skopeo. The prefix of an archive is optional. The names of files and of images may
// both have colons, so the path is the longest part that exists on this machine.
func Parse(text string) (Source, error) {
	if ref, ok := strings.CutPrefix(text, registryPrefix); ok {
		s := Source{prefix: registryPrefix, name: ref}
		_, err := s.reference()
		return s, err
	}
	var s Source
	for _, prefix := range []string{"oci:", "oci-archive:", dockerArchive, "file://"} {
		if rest, ok := strings.CutPrefix(text, prefix); ok {
			s.prefix, text = prefix, rest
			break
		}
	}
	for end := len(text); end > 0; end = strings.LastIndexByte(text[:end], ':') {
		if _, err := os.Lstat(text[:end]); err == nil {
			s.Path, s.name = text[:end], strings.TrimPrefix(text[end:], ":")
			return s, nil
		}
	}
	transport, _, _ := strings.Cut(text, ":")
	switch {
	case text == "" || text == "-":
		return s, errors.New("the source must be docker://REGISTRY/IMAGE:TAG, or the name of a file on the head")
	case slices.Contains([]string{"docker-daemon", "containers-storage"}, transport):
		return s, fmt.Errorf("the head cannot read %s: write the image to a file with podman save or docker save, and import the file", transport)
	case strings.Contains(text, "://"):
		return s, fmt.Errorf("the transport %s:// is not supported: use docker://REGISTRY/IMAGE:TAG, or download the file to the head", transport)
	case s.prefix == "" && !filepath.IsAbs(text):
		return s, fmt.Errorf("the head has no file '%s': an image in a registry needs the prefix docker://", text)
	}
	return s, fmt.Errorf("the head has no file '%s'", text)
}

// String returns the source in the syntax of [Parse].
func (s Source) String() string {
	if s.Path == "" || s.name == "" {
		return s.prefix + s.Path + s.name
	}
	return s.prefix + s.Path + ":" + s.name
}

// reference parses the name of an image in a registry.
func (s Source) reference(opts ...name.Option) (name.Reference, error) {
	if before, after, found := strings.Cut(s.name, "@"); found && (strings.ContainsAny(after, "/@") || !strings.HasPrefix(after, "sha") && strings.Contains(before, ":")) {
		return nil, errors.New("the source must not contain a user or a password, because it is stored: use --username")
	}
	ref, err := name.ParseReference(s.name, opts...)
	if err != nil {
		return nil, fmt.Errorf("'%s' is not the name of an image: write docker://REGISTRY/IMAGE:TAG or docker://REGISTRY/IMAGE@sha256:DIGEST, in lower case", s)
	}
	return ref, nil
}
