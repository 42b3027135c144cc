package system

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
)

func TestCheckStart(t *testing.T) {
	for _, tt := range []struct {
		name   string
		tree   []string // /bin/sh is a program; /sbin/init is executable, unless it is "plain"
		option string
		fault  string
	}{
		{name: "absolute link", tree: []string{"sbin/init -> /bin/sh"}},
		{name: "script", tree: []string{"sbin/init = #! /bin/sh -e\n"}},
		{name: "kernel option", option: "/bin/sh"},
		{name: "wrong kernel option", tree: []string{"sbin/init -> /bin/sh"}, option: "/missing"},
		{name: "missing", fault: "/sbin/init: no such file"},
		{name: "link to a program of the initrd", tree: []string{"sbin/init -> /usr/bin/env"}, fault: "/sbin/init: no such file"},
		{name: "not executable", tree: []string{"sbin/init = plain"}, fault: "permission denied"},
		{name: "empty", tree: []string{"sbin/init"}, fault: "/sbin/init is not a program"},
		{name: "directory", tree: []string{"sbin/init/"}, fault: "/sbin/init is not a program"},
		{name: "no interpreter", tree: []string{"sbin/init = #!/bin/bash\n"}, fault: "the interpreter of /sbin/init: /bin/bash: no such file"},
		{name: "own interpreter", tree: []string{"sbin/init = #!/sbin/init\n"}, fault: "is not a program"},
	} {
		dir := t.TempDir()
		nodetest.StaticProgram(t, dir+"/bin/sh")
		nodetest.Plant(t, dir, tt.tree)
		if st, err := os.Lstat(dir + Init); err == nil && st.Mode().IsRegular() && tt.name != "not executable" {
			os.Chmod(dir+Init, 0o755)
		}
		err := CheckStart(t.Context(), dir, tt.option, Init)
		if tt.fault == "" && err != nil || tt.fault != "" && (err == nil || !strings.Contains(err.Error(), tt.fault)) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.fault)
		}
	}
}

// The real dynamic linker finds a missing library. The program does not run.
func TestCheckStartLibraries(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const dir = "/mnt/tree"
	nodetest.Plant(t, dir, []string{"sbin/init -> /usr/bin/false", "usr/", "lib -> usr/lib", "lib64 -> usr/lib64"})
	if err := unix.Mount("/usr", dir+"/usr", "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	if err := CheckStart(t.Context(), dir, Init); err != nil {
		t.Errorf("a complete system: %v", err)
	}
	libc, _ := filepath.Glob(dir + "/usr/lib/*/libc.so.6")
	for _, file := range libc {
		if err := unix.Mount("/dev/null", file, "", unix.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
	}
	if err := CheckStart(t.Context(), dir, Init); err == nil || !strings.Contains(err.Error(), "libc.so.6") {
		t.Errorf("without libc: %v", err)
	}
}

// A tree with systemd and without /sbin/init starts from both initrds.
func TestLinkInit(t *testing.T) {
	dir := t.TempDir()
	nodetest.Plant(t, dir, []string{"usr/sbin/", "sbin -> usr/sbin"})
	nodetest.StaticProgram(t, dir+"/usr/lib/systemd/systemd")
	for range 2 {
		if _, err := Configure(dir, goodPlan(), network.Interface{}, nodetest.Quiet()); err != nil {
			t.Fatal(err)
		}
	}
	if err := CheckStart(t.Context(), dir, Init); err != nil {
		t.Error(err)
	}
}
