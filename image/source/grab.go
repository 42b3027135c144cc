package source

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/textfile"
)

// Exit statuses of rsync, from its manual.
const (
	rsyncVanished = 24 // files were removed between the scan and the transfer
	rsyncProtocol = 12 // no answer, or not an answer of rsync
	rsyncNoShell  = 255
)

// DefaultGrabExclude is the default exclude list of an image: temporary files, the identity of the host, and
// data of the running system.
//
//go:embed grabexclude.txt
var DefaultGrabExclude string

// GrabSpec describes the source and the target of [Grab].
type GrabSpec struct {
	// Host is a name or address. root must be able to log in as root with an SSH key.
	Host string
	// ImageDir is the target, an existing directory.
	ImageDir string
	// Filesystems are mount points on the host, such as "/" and "/boot". File systems mounted below them are
	// not copied unless they are in the list too.
	Filesystems []string
	// Exclude is a list for rsync's option --exclude-from. A pattern with a leading slash starts at the root of
	// the host, for every file system. Excluded files in the image directory are not changed.
	Exclude string
	// Never are files and directories of the host that are always excluded.
	Never []string
	// DryRun only writes the changes to Log.
	DryRun bool
	// Verbose writes the path of every changed file to Log.
	Verbose bool
	// SSH are additional options of ssh, such as "-p", "2222". They come before the options of Grab, because
	// ssh uses the first value of an option.
	SSH []string
	// Log, if not nil, receives the output of rsync and ssh.
	Log io.Writer
}

// Grab copies the system of a running host into an image directory with rsync over ssh: content, numeric owners, hard
// links, ACLs and extended attributes. Files that do not exist on the host are removed from the image directory, except
// excluded files. rsync must be installed on both machines.
//
// The host key is checked against the known hosts of the user. The key of a new host is accepted and stored.
// ssh cannot ask for a password, so the login needs a key.
//
// If files are removed on the host during the copy, Grab writes a warning to Log. After any other error the
// image directory may have old and new files: run Grab again before you build the image directory.
func Grab(ctx context.Context, spec GrabSpec) error {
	if err := spec.check(); err != nil {
		return fmt.Errorf("grab host '%s': %w", spec.Host, err)
	}
	for _, fs := range spec.Filesystems {
		if err := spec.rsync(ctx, fs, spec.arguments(fs)); err != nil {
			return fmt.Errorf("grab %s of host '%s' into %s: %w", fs, spec.Host, spec.ImageDir, err)
		}
	}
	return nil
}

// grabHost matches host names and addresses. rsync and ssh would parse other strings as options, users or
// paths.
var grabHost = regexp.MustCompile(`^[A-Za-z0-9:][A-Za-z0-9._:%-]*$`)

// check validates the specification and cleans its paths.
func (spec *GrabSpec) check() error {
	if spec.Log == nil {
		spec.Log = io.Discard
	}
	if !grabHost.MatchString(spec.Host) {
		return errors.New("not a host name or address")
	}
	imageDir, err := filepath.EvalSymlinks(spec.ImageDir)
	if err != nil {
		return fmt.Errorf("the image directory: %w", err)
	}
	var st, root unix.Stat_t
	if err := errors.Join(unix.Stat(imageDir, &st), unix.Stat("/", &root)); err != nil {
		return fmt.Errorf("the image directory: %w", err)
	}
	switch {
	case st.Mode&unix.S_IFMT != unix.S_IFDIR || !filepath.IsAbs(imageDir):
		return fmt.Errorf("the image path '%s' is not the absolute path of a directory", spec.ImageDir)
	case st.Ino == root.Ino && st.Dev == root.Dev:
		return errors.New("the image directory is '/': this would overwrite the system of this machine")
	case slices.ContainsFunc(strings.Split(spec.Exclude, "\n"), func(l string) bool { return strings.TrimSpace(l) == "!" }):
		return errors.New("the exclude list has a line '!', which would clear the list: remove the line")
	case len(spec.Filesystems) == 0:
		return errors.New("no file systems: add some, such as / and /boot")
	}
	spec.ImageDir = imageDir
	spec.Filesystems = slices.Clone(spec.Filesystems)
	for i, fs := range spec.Filesystems {
		if !path.IsAbs(fs) || strings.ContainsFunc(fs, func(r rune) bool { return r < ' ' || strings.ContainsRune(`*?[]\`, r) }) {
			return fmt.Errorf("the file system '%s' is not an absolute path without wildcards", fs)
		}
		spec.Filesystems[i] = path.Clean(fs)
	}
	return nil
}

// rsync runs the program once. what names the files in the log.
func (spec *GrabSpec) rsync(ctx context.Context, what string, args []string) error {
	cmd := exec.CommandContext(ctx, "rsync", args...)
	cmd.Stdin = strings.NewReader(textfile.Plain(spec.Exclude))
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	var output bytes.Buffer
	cmd.Stdout = io.MultiWriter(&output, spec.Log)
	cmd.Stderr = cmd.Stdout // with the same writer exec.Cmd uses only one goroutine
	fmt.Fprintf(spec.Log, "%s from %s\n", what, spec.Host)
	// The kernel sends Pdeathsig when the thread ends that started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	// After SIGTERM rsync removes its incomplete file. ssh is in the same process group.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 5 * time.Second
	err := sandbox.Start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var exit *exec.ExitError
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("rsync is missing on this machine: install rsync")
	case !errors.As(err, &exit): // also if err is nil
		return err
	case exit.ExitCode() == rsyncVanished:
		fmt.Fprintf(spec.Log, "warning: files on %s were removed while they were read\n", spec.Host)
		return nil
	}
	said, hint := output.String(), ""
	switch {
	case strings.Contains(said, "command not found") || strings.Contains(said, "rsync: not found"):
		hint = fmt.Sprintf(": install rsync on %s", spec.Host)
	// The status depends on whether rsync or ssh ends first.
	case exit.ExitCode() == rsyncNoShell, exit.ExitCode() == rsyncProtocol && strings.Contains(said, "(0 bytes received so far)"):
		hint = fmt.Sprintf(": check that 'ssh root@%s true' works on this machine without a password", spec.Host)
	}
	return fmt.Errorf("rsync ended with status %d%s: %s", exit.ExitCode(), hint, lastLines(said))
}

// lastLines returns the end of an output as one line.
func lastLines(said string) string {
	lines := strings.Split(strings.TrimSpace(said), "\n")
	return strings.Join(lines[max(0, len(lines)-6):], "; ")
}

func (spec *GrabSpec) arguments(fs string) []string {
	args := []string{
		"-axzHAX", "--delete",
		"--numeric-ids", // the users of the host are not the users of this machine
		"--sparse",
		"--relative",       // patterns start at the root of the host, and rsync does not follow links in the image directory
		"--protect-args",   // the paths are not parsed by a shell on the host
		"-e", spec.shell(), // the command line of ssh
		"--exclude=" + literal(spec.ImageDir), // a head that grabs itself would copy the image directory into the image directory forever
	}
	for _, dir := range spec.Never {
		args = append(args, "--exclude="+literal(filepath.Clean(dir)), "--exclude="+literal(filepath.Clean(dir))+"/**")
	}
	if spec.Verbose || spec.DryRun {
		args = append(args, "-v")
	}
	if spec.DryRun {
		args = append(args, "-n")
	}
	// Otherwise the copy of / would remove the content of the image directory's /boot.
	for _, other := range spec.Filesystems {
		if other != fs && strings.HasPrefix(other, strings.TrimSuffix(fs, "/")+"/") {
			args = append(args, "--exclude="+other+"/*")
		}
	}
	host := spec.Host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	from := "root@" + host + ":" + strings.TrimSuffix(fs, "/") + "/"
	return append(args, "--exclude-from=-", "--", from, spec.ImageDir+"/")
}

// literal returns an rsync pattern for exactly one path. In a pattern without wildcards rsync takes a backslash
// literally.
func literal(path string) string {
	if !strings.ContainsAny(path, "*?[") {
		return path
	}
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(path)
}

// sshOptions returns the options of ssh.
func (spec *GrabSpec) sshOptions() []string {
	return append(slices.Clone(spec.SSH),
		"-o", "BatchMode=yes", // never ask for a password
		"-o", "StrictHostKeyChecking=accept-new",
		"-o", "ConnectTimeout=15",
		"-o", "ServerAliveInterval=15", "-o", "ServerAliveCountMax=4") // the timeout for a dead host is one minute
}

// shell returns the command line of ssh with the quoting of rsync's option -e.
func (spec *GrabSpec) shell() string {
	words := append([]string{"ssh"}, spec.sshOptions()...)
	for i, w := range words {
		words[i] = "'" + strings.ReplaceAll(w, "'", "''") + "'"
	}
	return strings.Join(words, " ")
}
