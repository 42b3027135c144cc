package inputs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/test/imagetest"
)

func shell(t *testing.T, tree, script string) {
	t.Helper()
	imagetest.Run(t, "sh", "-ec", `cd "$0"; `+script, tree)
}

// build returns an image directory, and the recorder of a build that has read a part of it.
func build(t *testing.T) (string, *inputs.Recorder) {
	t.Helper()
	tree := t.TempDir()
	imagetest.Write(t, tree, map[string]string{
		"etc/read": "one", "etc/unread": "one", "etc/link": "-> read", "rules/a": "", "usr/sbin/tool": "", "usr/lib64/libc.so": "",
		"script": "#!/bin/sh\ninst /sbin/fsck* {tls/,}\"libnss_files*\" \"$dir/libcrypto.so\"* $dir/lib*/ld-*.so lib*.so*.old~\n",
	})
	r := inputs.NewRecorder(tree, func(int64) {})
	for _, name := range []string{"/etc", "/etc/read", "/etc/link", "/etc/missing", "/etc/read/below", "/script"} {
		r.Lookup(name)
	}
	for _, dir := range []string{"/rules", "/missing", "/usr/sbin", "/usr/lib64"} {
		r.List(dir)
	}
	return tree, r
}

func TestChange(t *testing.T) {
	for script, want := range map[string]string{
		"echo two >etc/unread; touch etc/new":    "",
		"cp -a etc copy; rm -r etc; mv copy etc": "",
		"touch usr/sbin/htop usr/lib64/libnl.so": "",
		"rm usr/sbin/tool":                       "",
		"chmod 600 etc/read":                     "/etc/read has changed",
		"chmod 700 etc":                          "/etc has changed",
		"touch -d yesterday etc/read":            "/etc/read has changed",
		"rm etc/read":                            "/etc/read was removed",
		"rm etc/read; mkfifo etc/read":           "/etc/read has changed",
		"ln -sf unread etc/link":                 "/etc/link has changed",
		"ln -s nowhere etc/missing":              "/etc/missing is new",
		"touch rules/b":                          "/rules/b is new",
		"rm rules/a":                             "/rules/a was removed",
		"mkdir missing; touch missing/a":         "/missing/a is new",
		"touch usr/sbin/fsck.new":                "/usr/sbin/fsck.new is new",
		"touch usr/lib64/libnss_files-2.so":      "/usr/lib64/libnss_files-2.so is new",
		"touch usr/lib64/libcrypto.so.4":         "/usr/lib64/libcrypto.so.4 is new",
		"mkdir usr/lib64/libnew":                 "/usr/lib64/libnew is new",
		"truncate -s 1T etc/read":                "/etc/read cannot be compared: the file has more than 1024 MiB",

		"cp -p etc/read old; printf two >etc/read; touch -r old etc/read": "/etc/read has changed",
	} {
		tree, r := build(t)
		r.Narrow()
		record := r.Finish()
		shell(t, tree, script)
		if got := record.Change(tree); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

func TestEachNameCountsWithoutNarrow(t *testing.T) {
	tree, r := build(t)
	record := r.Finish()
	shell(t, tree, "touch usr/sbin/htop")
	if got := record.Change(tree); got != "/usr/sbin/htop is new" {
		t.Errorf("got %q", got)
	}
}

func TestChangeDuringTheBuild(t *testing.T) {
	for _, c := range []struct{ during, afterwards string }{
		{"touch rules/b", "rm rules/b"},
		{"mv etc/read old; echo two >etc/read", "mv old etc/read"},
		{`was=$(stat -c %z etc/read); while [ "$was" = "$(stat -c %z etc/read)" ]; do mv etc/read old; mv old etc/read; done`, ":"},
	} {
		tree, r := build(t)
		shell(t, tree, c.during)
		record := r.Finish()
		shell(t, tree, c.afterwards)
		if got := record.Change(tree); got != "the image directory has changed during the last build" {
			t.Errorf("%s: got %q", c.during, got)
		}
	}
}

func TestDoubt(t *testing.T) {
	tree, r := build(t)
	r.Doubt(errors.New("no FUSE"))
	if got := r.Finish().Change(tree); got != "the last build was not recorded (no FUSE)" || r.Complete() {
		t.Errorf("got %q", got)
	}
}

func TestMountInTheTree(t *testing.T) {
	imagetest.NeedRoot(t)
	tree, before := build(t)
	record := before.Finish()
	etc := filepath.Join(tree, "etc")
	imagetest.Must(t, unix.Mount(etc, etc, "", unix.MS_BIND, ""))
	defer unix.Unmount(etc, unix.MNT_DETACH)
	if got := record.Change(tree); !strings.Contains(got, "mounted at /etc") || inputs.NewRecorder(tree, nil).Complete() {
		t.Errorf("got %q, or a new recorder has no doubt", got)
	}
}

// TestLibraryCache uses the ldconfig and the libraries of this machine. The RHEL family 8 and SUSE 15 have the format compat.
func TestLibraryCache(t *testing.T) {
	imagetest.NeedRoot(t, "ldconfig")
	const add = `add() { mkdir -p $1; cp "$(ldconfig -p | sed -n "s/^\s*$2 .* => //p" | head -1)" $1; }; `
	for _, format := range []string{"new", "compat"} {
		ldconfig := "; ldconfig -r . -c " + format
		for script, changes := range map[string]bool{
			"add second libdl.so.2" + ldconfig:     false,
			"rm second/librt.so.1" + ldconfig:      false,
			"add first libm.so.6" + ldconfig:       true, // hides the library of the build
			"add second libutil.so.1" + ldconfig:   true, // the build has missed it
			"add third libdl.so.2" + ldconfig:      true, // dracut would search there
			"truncate -s 100 etc/ld.so.cache":      true,
			"echo another format >etc/ld.so.cache": true,
		} {
			tree := t.TempDir()
			imagetest.Write(t, tree, map[string]string{"etc/ld.so.conf": "/first\n/second\n/third\n"})
			shell(t, tree, add+"add first libanl.so.1; add second libm.so.6; add second librt.so.1"+ldconfig)
			before, err := os.ReadFile(tree + "/etc/ld.so.cache")
			imagetest.Must(t, err)
			r := inputs.NewRecorder(tree, func(int64) {})
			for _, name := range []string{"/etc/ld.so.cache", "/second/libm.so.6", "/lib/libutil.so.1"} {
				r.Lookup(name)
			}
			r.Narrow()
			record := r.Finish()
			shell(t, tree, add+script)
			if after, _ := os.ReadFile(tree + "/etc/ld.so.cache"); string(after) == string(before) {
				t.Fatalf("%s: the cache is the same", script)
			}
			if got := record.Change(tree); (got != "") != changes {
				t.Errorf("%s: got %q", script, got)
			}
		}
	}
}
