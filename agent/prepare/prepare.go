// Package prepare completes a command from the local machine: the choice of a kernel, the host name, and the full
// IDs of versions. It refuses directories, kernels and users that the machine lacks. Package checks then examines the result of the command.
package prepare

import (
	"context"
	"errors"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

// Preparer completes commands.
type Preparer struct {
	dataDir string
	machine *fsm.Machine
	reading chan struct{} // full while MissingKernels reads image directories
}

// New returns a Preparer. Images must not contain the data directory.
func New(dataDir string, machine *fsm.Machine) *Preparer {
	return &Preparer{dataDir, machine, make(chan struct{}, 1)}
}

// Prepare completes a command, and refuses a command with invalid local paths or names. A document of a whole site
// (luna apply) can name image directories, users and directories of other heads: the local head checks them only for a command
// that adds or changes single objects.
func (k *Preparer) Prepare(_ context.Context, c inventory.Command) (inventory.Command, error) {
	if err := c.Validate(); err != nil {
		return c, err
	}
	a, ok := c.(inventory.Apply)
	if !ok || a.Mode == inventory.ModeDelete || a.Mode == inventory.ModeAbsent {
		return c, nil
	}
	if err := expandPins(k.machine.View(), a.Document); err != nil {
		return c, err
	}
	used := a.Document
	used.Nodes = nil // Preview and Propose check the whole document
	if err := used.ValidateIn(k.machine.View()); err != nil {
		return c, err
	}
	if p := a.Document.Cluster; p != nil && a.Mode == inventory.ModeChange {
		if err := userAndPath(*p); err != nil {
			return c, err
		}
	}
	for _, name := range a.Document.OSImages.Names() {
		p, err := k.osimage(name, confirmKernel(k.machine.View(), a.Document, name), a.Mode)
		if err != nil {
			return c, err
		}
		a.Document.OSImages[name] = p
	}
	for _, p := range a.Document.Groups {
		if layout := p.Value.Disks; layout != nil { // the same layout from any editor is no change
			*layout = strings.TrimRight(textfile.Plain(*layout), "\n")
		}
	}
	for name, p := range a.Document.Networks {
		if _, exists := k.machine.View().Network(name); !exists {
			a.Document.Networks[name] = p.Or(inventory.Given(inventory.NetworkSettings{NSHostname: hostname()}))
		}
	}
	return a, nil
}

// osimage checks the image directory of an osimage, and completes a new osimage.
func (k *Preparer) osimage(name string, p inventory.Patch[inventory.OSImageSettings], mode inventory.Mode) (inventory.Patch[inventory.OSImageSettings], error) {
	for _, field := range []string{"withdrawn", "staged"} { // an old export has them
		if p.Changes(field) && (mode == inventory.ModeAdd || mode == inventory.ModeChange) {
			return p, inventory.Errorf(inventory.KindInvalid, "osimage", name, "an osimage no longer has the field %s: use luna osimage promote and luna osimage rollback", field)
		}
		p = p.Drop(field)
	}
	if mode == inventory.ModeAdd && p.Has("path") {
		if _, err := Kernel(name, p.Value.Path, p.Value.KernVer); err != nil {
			return p, err
		}
	}
	if _, exists := k.machine.View().OSImage(name); !exists {
		p = p.Or(inventory.Given(inventory.OSImageSettings{GrabExcludeList: source.DefaultGrabExclude}))
	}
	if p.Has("path") {
		return p, k.ImageDir(name, p.Value.Path)
	}
	return p, nil
}

// hostname returns the short name of the machine for the name server, or "" for an invalid name.
func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return ""
	}
	name, _, _ = strings.Cut(name, ".")
	if inventory.CheckName("name server", name) != nil {
		return ""
	}
	return name
}

// userAndPath refuses a user or a directory unknown to the local head.
func userAndPath(p inventory.Patch[inventory.ClusterSettings]) error {
	refuse := func(format string, args ...any) error {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", format, args...)
	}
	if p.Has("user") {
		if _, err := user.Lookup(p.Value.User); err != nil {
			return refuse("No such user exists.\nError changing user: '%s' is not known on this head", p.Value.User)
		}
	}
	if p.Has("path") && !isDir(p.Value.Path) {
		return refuse("'%s' is not a valid directory", p.Value.Path)
	}
	return nil
}

func isDir(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

// anyKernel is the kernel version for the newest kernel, as in Luna 1.2.
const anyKernel = "ANY"

// Directory refuses an image directory missing on the local head.
func Directory(osimage, imageDir string) error {
	if !isDir(imageDir) {
		return inventory.Errorf(inventory.KindInvalid, "osimage", osimage, "'%s' is not a valid directory on this head", imageDir)
	}
	return nil
}

// Kernel returns the kernel of the given version in the image directory of an osimage, or the newest kernel for "".
func Kernel(osimage, imageDir, version string) (initrd.Kernel, error) {
	refuse := func(format string, args ...any) (initrd.Kernel, error) {
		return initrd.Kernel{}, inventory.Errorf(inventory.KindInvalid, "osimage", osimage, format, args...)
	}
	if !isDir(imageDir) {
		return refuse("'%s' is not a valid directory", imageDir)
	}
	kernels, err := initrd.Kernels(imageDir)
	if errors.Is(err, initrd.ErrNoKernel) {
		if nested := imagecheck.Nested(imageDir); nested != "" {
			return refuse("No kernels installed in '%s': the system is below the directory '%s', so add this directory to the path", imageDir, nested)
		}
		return refuse("No kernels installed in '%s': install linux-image-amd64 (Debian) or kernel (RHEL family) there", imageDir)
	}
	if err != nil {
		return refuse("%v", err)
	}
	if version == "" || version == anyKernel {
		return kernels[0], nil
	}
	if i := slices.IndexFunc(kernels, func(k initrd.Kernel) bool { return k.Version == version }); i >= 0 {
		return kernels[i], nil
	}
	return refuse("Available kernels are '[%s]', not '%s'", strings.Join(versions(kernels), ", "), version)
}

func versions(kernels []initrd.Kernel) []string {
	list := make([]string, 0, len(kernels))
	for _, k := range kernels {
		list = append(list, k.Version)
	}
	return list
}

// Kernels returns the kernel versions in the osimage's image directory on the local head, the newest first.
func (k *Preparer) Kernels(osimage string) ([]string, error) {
	o, ok := k.machine.View().OSImage(osimage)
	if !ok {
		return nil, inventory.NotFound("osimage", osimage)
	}
	if err := Directory(osimage, o.Path); err != nil {
		return nil, err
	}
	kernels, err := initrd.Kernels(o.Path)
	if err != nil && !errors.Is(err, initrd.ErrNoKernel) {
		return nil, inventory.Errorf(inventory.KindInternal, "osimage", osimage, "%v", err)
	}
	return versions(kernels), nil
}
