package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/inventory"
)

// imageDirTimeout limits the time for which the status waits for image directories, which can be on a file server that does not answer.
const imageDirTimeout = time.Second

// KernelNotices returns a warning for each new kernver that is missing in the local image directory of its osimage.
func KernelNotices(c inventory.Command, before, _ *inventory.Inventory) (all []string, err error) {
	a, _ := c.(inventory.Apply)
	for _, name := range a.Document.OSImages.Names() {
		var old inventory.OSImageSettings
		if o, ok := before.OSImage(name); ok {
			old = o.OSImageSettings
		}
		given := a.Document.OSImages[name].Value
		if given.KernVer != old.KernVer {
			all = append(all, missingKernel(name, cmp.Or(given.Path, old.Path), given.KernVer)...)
		}
	}
	return all, nil
}

// MissingKernels returns the warnings of KernelNotices for all stored osimages.
func (k *Preparer) MissingKernels(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, imageDirTimeout)
	defer cancel()
	select {
	case k.reading <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	result := make(chan []string, 1)
	go func() {
		var all []string
		for o := range k.machine.View().OSImages() {
			all = append(all, missingKernel(o.Name, o.Path, o.KernVer)...)
		}
		<-k.reading
		result <- all
	}()
	select {
	case all := <-result:
		return all
	case <-ctx.Done():
		return nil
	}
}

func missingKernel(osimage, imageDir, version string) []string {
	if version == "" || version == anyKernel {
		return nil
	}
	kernels, err := initrd.Kernels(imageDir)
	have := versions(kernels)
	if err != nil || slices.Contains(have, version) { // an error: the image directory is on a remote head, or building reports the error
		return nil
	}
	return []string{fmt.Sprintf("osimage '%s' cannot be built with kernver %s: %s has no such kernel, it has %s", osimage, version, imageDir, strings.Join(have, ", "))}
}
