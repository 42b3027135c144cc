package initrd

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/kmod"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/lists"
)

//go:embed dracut/95luna
var dracutFiles embed.FS

//go:embed drivers.txt
var defaultDrivers string

const (
	moduleDir = "usr/lib/dracut/modules.d/95luna" // the dracut module, in the image directory
	buildDir  = ".luna"                           // the results of the build, in the overlay
	upperDir  = "upper"                           // of the overlay, in the work directory
	// workPrefix is the prefix of temporary directories.
	workPrefix = "luna-initrd-"
)

// Dracut modules that are added or omitted by default. An initrd without systemd is half as large, and the
// same on all distributions.
var (
	baseModules    = []string{"bash", "base", "udev-rules", "fs-lib", "luna"}
	omittedModules = []string{"systemd", "systemd-initrd", "systemd-networkd", "dracut-systemd", "plymouth", "dbus"}
)

// InitrdSpec describes an initrd for [BuildInitrd].
type InitrdSpec struct {
	ImageDir      string // the image directory, which is not changed
	KernelVersion string // a version returned by [Kernels]
	// CA has PEM certificates that luna-install trusts, in addition to the authorities in the image.
	CA  string
	Out string // the file to create or replace, outside of the image directory
	// WorkDir is a directory for some hundred megabytes of temporary files, outside of the image directory. Default: [os.TempDir].
	WorkDir string
	// AddModules and OmitModules are dracut modules.
	AddModules, OmitModules []string
	// NeedModules lists the elements of AddModules without which the build fails.
	NeedModules []string
	// AddDrivers are kernel modules as dracut accepts them: names, aliases, or directories such as "=drivers/net".
	// OmitDrivers are regular expressions.
	AddDrivers, OmitDrivers []string
	// Warn, if not nil, is called for modules and drivers that are missing in the image directory. The initrd is built without them.
	Warn func(string)
	// Log, if not nil, receives the output of dracut.
	Log io.Writer
	// Inputs, if not nil, records what the build reads from the image directory, except for [ReadsZstd].
	Inputs *inputs.Recorder
}

// observer returns nil if there is nothing to record.
func (spec InitrdSpec) observer() sandbox.Observer {
	if spec.Inputs == nil || !spec.Inputs.Complete() {
		return nil
	}
	return spec.Inputs
}

// BuildInitrd builds an initrd with the dracut of the image directory. Started with root=luna, the initrd runs the luna-install that a head has appended. The same
// specification results in the same bytes. The programs of the image directory run isolated from this machine. The image directory's
// configuration of dracut has no effect, because it is for the initrd of the image's own system.
//
// BuildInitrd needs root privileges and overlayfs. The main function of the program must call [sandbox.ChrootChild] first.
func BuildInitrd(ctx context.Context, spec InitrdSpec) error {
	if spec.Warn == nil {
		spec.Warn = func(string) {}
	}
	if err := spec.build(ctx); err != nil {
		return fmt.Errorf("build the initrd of '%s': %w", spec.ImageDir, err)
	}
	if spec.Inputs != nil && len(spec.AddModules) == 0 { // another module may search in any way
		spec.Inputs.Narrow()
	}
	return nil
}

func (spec InitrdSpec) build(ctx context.Context) error {
	kernel, err := spec.kernel()
	if err != nil {
		return err
	}
	dracut, compress, err := findTools(spec.ImageDir, kernel)
	if err != nil {
		return err
	}
	drivers, err := kmod.Open(kmod.ImageDir{Dir: spec.ImageDir, Observer: spec.observer()}, kernel.Version)
	if err != nil {
		return err
	}
	missing, err := missingModules(spec.ImageDir, spec.AddModules)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		spec.Warn(fmt.Sprintf("the image has no dracut module '%s': install its package in the image", strings.Join(missing, "', '")))
		spec.AddModules = lists.Without(spec.AddModules, missing)
	}
	for {
		if lost := lists.Without(spec.NeedModules, spec.AddModules); len(lost) > 0 {
			return fmt.Errorf("the kernel options need the dracut module '%s', which the image cannot provide", strings.Join(lost, "', '"))
		}
		refused, err := spec.runDracut(ctx, drivers, dracut, compress)
		if errors.Is(err, sandbox.ErrNotObserved) {
			spec.Inputs.Doubt(err)
			continue
		}
		if len(refused) == 0 {
			return err
		}
		spec.Warn(fmt.Sprintf("the initrd is built without the dracut module '%s': %v", strings.Join(refused, "', '"), err))
		spec.AddModules = lists.Without(spec.AddModules, refused)
	}
}

// missingModules returns the dracut modules that the image directory does not have.
func missingModules(imageDir string, modules []string) ([]string, error) {
	dir, err := securejoin.SecureJoin(imageDir, filepath.Dir(moduleDir))
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !os.IsNotExist(err) {
		return nil, fmt.Errorf("list the modules of dracut: %w", err)
	}
	var installed []string
	for _, e := range entries {
		installed = append(installed, strings.TrimLeft(e.Name(), "0123456789"))
	}
	return lists.Without(modules, installed), nil
}

// runDracut builds the initrd. If dracut refuses some of spec.AddModules, runDracut returns their names with the error.
func (spec InitrdSpec) runDracut(ctx context.Context, drivers *kmod.Kernel, dracut, compress string) (refused []string, err error) {
	work, err := os.MkdirTemp(spec.WorkDir, workPrefix)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	upper := filepath.Join(work, upperDir)
	if err := spec.installModule(upper, drivers); err != nil {
		return nil, fmt.Errorf("install the dracut module: %w", err)
	}

	var output bytes.Buffer
	log := io.Writer(&output)
	if spec.Log != nil {
		log = io.MultiWriter(&output, spec.Log)
	}
	environment := isolated(spec.ImageDir, work)
	environment.Observer = spec.observer() // dracut also looks up all that findTools and missingModules have seen
	err = environment.Run(ctx, log, spec.command(dracut, compress)...)
	text := output.String()
	switch {
	case noSpace.MatchString(text): // dracut may ignore the error
		return nil, fmt.Errorf("no space left in %s, the directory for temporary files: %w", filepath.Dir(work), unix.ENOSPC)
	case err != nil && ctx.Err() == nil:
		// dracut fails if a module needs a missing program or module, and prints the name of the module in quotes.
		refused = slices.DeleteFunc(slices.Clone(spec.AddModules), func(m string) bool { return !strings.Contains(text, "'"+m+"'") })
		fallthrough
	case err != nil:
		return refused, fmt.Errorf("%w%s", err, lastWords(text))
	}
	missing, err := os.ReadFile(filepath.Join(upper, buildDir, "missing"))
	if err != nil {
		return nil, fmt.Errorf("dracut did not use the module of luna: %w%s", err, lastWords(text))
	}
	if names := strings.Fields(string(missing)); len(names) > 0 {
		spec.Warn(fmt.Sprintf("kernel %s has no driver '%s'", spec.KernelVersion, strings.Join(names, "', '")))
	}
	microcode, err := drivers.MicrocodeArchive()
	if err != nil {
		return nil, err
	}
	return nil, finishInitrd(microcode, work, compress, spec.Out)
}

// isolated returns the environment for dracut and its tools. The directories with dracut's configuration are empty,
// because the options of dracut replace only the first directory. An initrd has no extended attributes, and the isolated
// cp fails for some of them.
func isolated(imageDir, work string) sandbox.Isolated {
	return sandbox.Isolated{
		ImageDir: imageDir, Work: work,
		Empty: []string{"etc/dracut.conf.d", "usr/lib/dracut/dracut.conf.d"},
		Env:   []string{fmt.Sprintf("SOURCE_DATE_EPOCH=%d", epoch.Unix()), "DRACUT_NO_XATTR=1"},
	}
}

// kernel returns the kernel with spec.KernelVersion.
func (spec InitrdSpec) kernel() (Kernel, error) {
	kernels, err := Kernels(spec.ImageDir)
	if err != nil {
		return Kernel{}, err
	}
	var versions []string
	for _, k := range kernels {
		if k.Version == spec.KernelVersion {
			return k, nil
		}
		versions = append(versions, k.Version)
	}
	return Kernel{}, fmt.Errorf("kernel '%s' is not installed: available are '%s'", spec.KernelVersion, strings.Join(versions, "', '"))
}

// dracutConf replaces the configuration of the distribution. dracut 049 does not find the directory of a current udev by
// itself, and would build an initrd that loads no drivers. Without add_confdir, dracut 106 reads /*.conf as its configuration.
const dracutConf = "udevdir=/usr/lib/udev\n[ -d $udevdir/rules.d ] || udevdir=/lib/udev\nadd_confdir=/etc/dracut.conf.d\n"

// installModule writes the dracut module of luna into the upper directory of the overlay, with its input:
// the certificates, the lists of drivers, and the configuration of modprobe.
func (spec InitrdSpec) installModule(upper string, drivers *kmod.Kernel) error {
	module := filepath.Join(upper, moduleDir)
	for _, dir := range []string{filepath.Join(module, "modprobe.d"), filepath.Join(upper, buildDir), filepath.Join(upper, "etc")} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	embedded, err := fs.Sub(dracutFiles, "dracut/95luna")
	if err != nil {
		return err
	}
	err = errors.Join(
		os.WriteFile(filepath.Join(upper, "etc/dracut.conf"), []byte(dracutConf), 0o644),
		os.CopyFS(module, embedded),
		os.WriteFile(filepath.Join(module, "drivers.added"), []byte(strings.Join(spec.AddDrivers, "\n")+"\n"), 0o644),
		os.WriteFile(filepath.Join(module, "drivers.selected"), []byte(strings.Join(spec.drivers(drivers), "\n")+"\n"), 0o644),
		os.WriteFile(filepath.Join(module, "ca.pem"), []byte(spec.CA), 0o644),
	)
	for name, content := range drivers.Config {
		err = errors.Join(err, os.WriteFile(filepath.Join(module, "modprobe.d", name), content, 0o644))
	}
	if err != nil {
		return err
	}
	// The initrd has the modification times of these files. They must be the same in each build.
	return filepath.WalkDir(module, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".sh") {
			err = os.Chmod(path, 0o755) //nolint:gosec // only this function has written to the directory
		}
		return errors.Join(err, os.Chtimes(path, epoch, epoch)) //nolint:gosec // likewise
	})
}

// drivers returns the kernel modules of the initrd. Directories are replaced by names: for a directory, dracut would take
// the kernel's own module instead of a vendor's replacement.
func (spec InitrdSpec) drivers(kernel *kmod.Kernel) []string {
	all := kernel.EthernetDrivers()
	for _, entry := range append(strings.Fields(comment.ReplaceAllString(defaultDrivers, "")), spec.AddDrivers...) {
		if dir, ok := strings.CutPrefix(entry, "="); ok {
			all = append(all, kernel.In(dir)...)
		} else {
			all = append(all, entry)
		}
	}
	return all
}

var comment = regexp.MustCompile(`#.*`)

// command returns the command line of dracut. dracut writes its command line into the initrd, so the command
// line must be the same in each build.
func (spec InitrdSpec) command(dracut, compress string) []string {
	omit := lists.Without(omittedModules, spec.AddModules)
	var drivers, firmware []string
	for _, prefix := range kmod.SwitchDrivers {
		if !slices.ContainsFunc(spec.AddDrivers, func(added string) bool { return strings.Contains(added, prefix) }) {
			drivers = append(drivers, prefix+".*")
		}
	}
	for _, dir := range kmod.FirmwareDirs(spec.KernelVersion) {
		firmware = append(firmware, filepath.Join("/lib/firmware", dir))
	}
	return []string{
		dracut, "--force", "--no-hostonly", "--no-hostonly-cmdline", "--nomdadmconf", "--nolvmconf", "--reproducible",
		"--kver", spec.KernelVersion, "--fwdir", strings.Join(firmware, ":"),
		"--no-early-microcode", // dracut finds the microcode of the RHEL family only with a module of that distribution
		"--modules", strings.Join(slices.Concat(baseModules, spec.AddModules), " "),
		"--omit", strings.Join(slices.Concat(omit, spec.OmitModules), " "),
		"--omit-drivers", strings.Join(slices.Concat(drivers, spec.OmitDrivers), " "),
		"--compress", compress,
		"/" + buildDir + "/initrd",
	}
}

var (
	// dracutError matches error messages of dracut. New versions have a letter in brackets.
	dracutError = regexp.MustCompile(`dracut\[[EF]\]|FAILED|ERROR|cannot |can't |could not `)
	// noSpace matches error messages for a full disk. Many other messages follow.
	noSpace = regexp.MustCompile(`No space left on device|Disk quota exceeded`)
)

// lastWords returns the error messages in the output of dracut, or else its last lines, to be appended to an error.
func lastWords(output string) string {
	const maxLines = 5
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if errs := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !dracutError.MatchString(line) }); len(errs) > 0 {
		lines = errs
	}
	if output = strings.Join(lines[max(0, len(lines)-maxLines):], "; "); output == "" {
		return ""
	}
	return ": output: " + output
}
