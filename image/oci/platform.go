package oci

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	// maxIndexes is the maximum depth of indexes in indexes.
	maxIndexes = 4
	// maxInspected limits the entries without a platform, because each entry needs requests.
	maxInspected = 256
)

// choosePlatform returns the entry of an index for a platform. Without a wanted variant, it is the oldest variant, because
// all machines can run it. Entries without a platform are read only if no other entry fits.
func choosePlatform(s store, all []v1.Descriptor, want v1.Platform) (v1.Descriptor, error) {
	if len(all) == 1 && all[0].Platform == nil {
		return all[0], nil
	}
	fit, others := sortOut(all, want)
	if fit == nil {
		in := inspector{store: s}
		if err := in.inspect(all, 0); err != nil {
			return v1.Descriptor{}, err
		}
		fit, others = sortOut(in.images, want)
		if fit == nil && in.universal != nil {
			return in.universal[0], nil
		}
	}
	switch {
	case fit == nil && others == nil:
		return v1.Descriptor{}, fmt.Errorf("the source has no image for %s or another platform, only signatures or other artifacts: check the name and the tag", want)
	case fit == nil:
		return v1.Descriptor{}, fmt.Errorf("the source has no image for %s: choose one of [%s] with --platform", want, strings.Join(others, ", "))
	}
	return slices.MinFunc(fit, func(a, b v1.Descriptor) int { return strings.Compare(a.Platform.Variant, b.Platform.Variant) }), nil
}

// sortOut returns the entries for a platform, and the names of the other platforms.
func sortOut(all []v1.Descriptor, want v1.Platform) (fit []v1.Descriptor, others []string) {
	for _, d := range all {
		switch {
		case d.Platform == nil:
		case d.Platform.OS == "unknown": // a signature or an attestation
		case d.Platform.Satisfies(want):
			fit = append(fit, d)
		default:
			others = append(others, d.Platform.String())
		}
	}
	return fit, others
}

// inspector finds the platforms that an index leaves out, in nested indexes and in configurations.
type inspector struct {
	store     store
	count     int
	images    []v1.Descriptor // with their platforms
	universal []v1.Descriptor // images whose configuration names no platform
}

func (in *inspector) inspect(entries []v1.Descriptor, depth int) error {
	if depth == maxIndexes {
		return fmt.Errorf("the image has more than %d levels of indexes", maxIndexes)
	}
	for _, entry := range entries {
		switch {
		case entry.Platform != nil && entry.Platform.Architecture != "":
			in.images = append(in.images, entry)
		case entry.MediaType.IsIndex() || entry.MediaType.IsImage():
			if err := in.read(entry, depth); err != nil {
				return err
			}
		}
	}
	return nil
}

func (in *inspector) read(entry v1.Descriptor, depth int) error {
	in.count++
	if in.count > maxInspected {
		return fmt.Errorf("the index has more than %d entries without a platform: name the image by its digest", maxInspected)
	}
	d, err := readDocument[document](in.store.manifest, entry.Digest)
	switch {
	case err != nil:
		return err
	case len(d.Manifests) > 0:
		return in.inspect(d.Manifests, depth+1)
	case !d.Config.MediaType.IsConfig() || !slices.ContainsFunc(d.Layers, isTar): // a signature or another artifact
		return nil
	}
	c, err := readDocument[configuration](in.store.blob, d.Config.Digest)
	if err != nil {
		return err
	}
	if c.Architecture == "" {
		entry.Platform = nil
		in.universal = append(in.universal, entry)
	} else {
		entry.Platform = &c.Platform
		in.images = append(in.images, entry)
	}
	return nil
}

func isTar(layer v1.Descriptor) bool { return strings.Contains(string(layer.MediaType), ".tar") }
