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

// formatConfirmed is the first format with the field kernver_confirmed.
const formatConfirmed = 12

// confirmKernel returns the patch of an osimage in a document, with the record of whether somebody has chosen its kernver.
// An unconfirmed kernver reaches only a new osimage, whose first build settles it. So an export in git pins no kernel again.
func confirmKernel(inv *inventory.Inventory, d inventory.Document, name string) inventory.Patch[inventory.OSImageSettings] {
	p := d.OSImages[name]
	_, exists := inv.OSImage(name)
	if p.Value.KernVer == anyKernel {
		p.Value.KernVer = ""
	}
	switch unconfirmed := isUnconfirmed(d, name); {
	case unconfirmed && !exists:
		return p
	case unconfirmed && p.Value.KernVer == "":
		return p.Drop("kernver_confirmed")
	case unconfirmed:
		return p.Drop("kernver", "kernver_confirmed")
	case inv.Format() >= formatConfirmed && (p.Has("kernver") || !exists):
		return p.Or(inventory.Given(inventory.OSImageSettings{KernVerConfirmed: true}))
	}
	return p
}

// isUnconfirmed reports whether a document has the kernver of an osimage from an earlier release, which has stored one without being asked.
func isUnconfirmed(d inventory.Document, name string) bool {
	p := d.OSImages[name]
	if p.Has("kernver_confirmed") {
		return p.Has("kernver") && !p.Value.KernVerConfirmed
	}
	for field := range strings.FieldsSeq("path kernver kernopts kernmodules dracutmodules grab_exclude_list grab_filesystems comment") {
		if !p.Has(field) {
			return false // each export has these fields
		}
	}
	// So can a task of Ansible. Exports have had the digest since format 8, and older ones have the cluster.
	return p.Has("digest") || d.Cluster != nil
}

// IgnoredKernels returns a warning for each kernver that Prepare takes out of a command, if the osimage has another one.
func IgnoredKernels(c inventory.Command, inv *inventory.Inventory) (all []string) {
	a, _ := c.(inventory.Apply)
	if a.Mode == inventory.ModeDelete || a.Mode == inventory.ModeAbsent {
		return nil
	}
	for _, name := range a.Document.OSImages.Names() {
		o, exists := inv.OSImage(name)
		given := a.Document.OSImages[name].Value.KernVer
		differs := exists && given != "" && given != anyKernel && given != o.KernVer
		if differs && isUnconfirmed(a.Document, name) {
			all = append(all, fmt.Sprintf("the kernver %s of osimage '%s' is ignored, because it is from the export of an earlier release. "+
				"Export again, or write 'kernver_confirmed: true' beside it to choose this kernel", given, name))
		}
	}
	return all
}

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
