package boottest

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file finds the faults that a unit has on each machine. It reads no messages, because each release of a program can change them.

// exit is the end of a process, as the journal describes it.
type exit struct{ code, status string }

// fatalExits has the statuses of the shell and of systemd.exec(5), and the signal SIGSEGV.
var fatalExits = map[exit]string{
	{"exited", "126"}: "a program is not executable (status 126)",
	{"exited", "127"}: "a program or a library is missing (status 127)",
	{"exited", "200"}: "the working directory is missing (status 200)",
	{"exited", "203"}: "a program or its interpreter is missing or not executable (status 203)",
	{"exited", "216"}: "the group is missing (status 216)",
	{"exited", "217"}: "the user is missing (status 217)",
	{"killed", "11"}:  "a program has crashed (SIGSEGV)",
	{"dumped", "11"}:  "a program has crashed (SIGSEGV)",
}

// exitsOf returns the ends of the processes of a unit. The properties have only the last main process.
func exitsOf(properties map[string]string, journal []string) (exits []exit) {
	codes := map[string]string{"1": "exited", "2": "killed", "3": "dumped"} // of waitid(2)
	if code := codes[properties["ExecMainCode"]]; code != "" {
		exits = append(exits, exit{code, properties["ExecMainStatus"]})
	}
	var e exit
	for _, line := range journal { // the fields of an entry have no fixed order
		switch key, value, _ := strings.Cut(line, "="); key {
		case "EXIT_CODE":
			e.code = value
		case "EXIT_STATUS":
			e.status = value
		}
		if e.code != "" && e.status != "" {
			exits = append(exits, e)
			e = exit{}
		}
	}
	return exits
}

var commandLine = regexp.MustCompile(`argv\[\]=(.*?) ; ignore_errors`)

// programOf returns a clause with the command of a service, or "".
func programOf(properties map[string]string) string {
	if m := commandLine.FindStringSubmatch(properties["ExecStart"]); m != nil {
		return ", with ExecStart=" + m[1]
	}
	return ""
}

// obstacles returns what the image lacks for the programs and the mounts of a unit.
func (f facts) obstacles(unit string) []string {
	found := slices.Clone(f["obstacles "+unit])
	for _, m := range f.wantedMounts() {
		if obstacle := m.obstacle(f["means"]); m.unit == unit && obstacle != "" {
			found = append(found, obstacle)
		}
	}
	return found
}

// mount is a file system that the machine has not mounted.
type mount struct{ unit, kind, source, options string }

func (f facts) wantedMounts() (mounts []mount) {
	for _, line := range f["wanted mounts"] {
		fields := append(strings.SplitN(line, " ", 4), "", "", "")
		mounts = append(mounts, mount{fields[0], fields[1], fields[2], fields[3]})
	}
	return mounts
}

// fileSystem is what a type needs. Any other type needs a driver or a helper.
type fileSystem struct {
	driver, packages string
	// direct reports whether the kernel needs no helper for a mount. nil: each mount needs the helper.
	direct func(mount) bool
}

var fileSystems = map[string]fileSystem{
	"nfs":       {"nfs", "nfs-utils or nfs-common", mount.hasServerOption},
	"nfs4":      {"nfs4", "nfs-utils or nfs-common", mount.hasServerOption},
	"cifs":      {"cifs", "cifs-utils", mount.isLiteral},
	"smb3":      {"smb3", "cifs-utils", mount.isLiteral},
	"ceph":      {"ceph", "ceph-common", mount.isLiteral},
	"beegfs":    {"beegfs", "beegfs-client", func(mount) bool { return true }},
	"lustre":    {"lustre", "the Lustre client", nil},
	"glusterfs": {"fuse", "glusterfs-fuse or glusterfs-client", nil},
}

var (
	serverOption = regexp.MustCompile(`(^|[ ,-])(addr|ip|mon_addr)=`)
	fileOption   = regexp.MustCompile(`(^|[ ,-])(cred|credentials|secretfile)=`)
	firstServer  = regexp.MustCompile(`^/*(?:\[(.*?)\]|([^:/,]*))`)
)

func (m mount) hasServerOption() bool { return serverOption.MatchString(m.options) }

// isLiteral reports whether no helper must resolve a name or read a file.
func (m mount) isLiteral() bool {
	server := firstServer.FindStringSubmatch(m.source)
	_, err := netip.ParseAddr(server[1] + server[2])
	return (err == nil || m.hasServerOption()) && !fileOption.MatchString(m.options)
}

// obstacle returns why no machine can mount the file system, or "". means has the programs and drivers that exist.
func (m mount) obstacle(means []string) string {
	has := func(what, name string) bool { return slices.Contains(means, what+" "+name) }
	hasHelper := has("program", "mount."+m.kind)
	program, isFUSE := strings.CutPrefix(m.kind, "fuse.")
	needs, isKnown := fileSystems[m.kind]
	if isFUSE {
		needs.driver = "fuse"
	}
	hasNoType := slices.Contains([]string{"auto", "none", "bind", "autofs"}, m.kind) || strings.Contains(m.kind, ",")
	isBind := slices.Contains(strings.Split(m.options, ","), "bind")
	kernelSuffices := needs.direct != nil && needs.direct(m)
	needsFUSE := isFUSE || m.kind == "fuse"
	hasFUSE := has("program", "mount.fuse") || has("program", "mount.fuse3")
	switch {
	case hasNoType || isBind:
	case isKnown && !hasHelper && !kernelSuffices:
		return fmt.Sprintf("the program mount.%s is missing or broken: install %s in the image", m.kind, needs.packages)
	case needs.driver != "" && !has("driver", needs.driver):
		return fmt.Sprintf("the kernel has no module for the file system %s: install it in the image", needs.driver)
	case strings.HasPrefix(m.kind, "nfs") && !strings.Contains(m.source, ":"):
		return fmt.Sprintf("the source '%s' is not SERVER:/PATH", m.source)
	case hasHelper || isKnown:
	case needsFUSE && !hasFUSE:
		return "the program mount.fuse is missing: install fuse3 in the image"
	case isFUSE && !has("program", program):
		return fmt.Sprintf("the program %s is missing or broken: install it in the image", program)
	case !isFUSE && !has("driver", m.kind):
		return fmt.Sprintf("the image has neither a kernel module nor a program mount.%[1]s for the file system %[1]s: install its client, or correct the type", m.kind)
	}
	return ""
}
