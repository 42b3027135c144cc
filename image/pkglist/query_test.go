package pkglist_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/test/imagetest"
)

func TestMain(m *testing.M) {
	sandbox.ChrootChild()
	os.Exit(m.Run())
}

// query returns the list of an image directory, and verifies that the query leaves the image directory as it is.
func query(t *testing.T, tree string) (string, error) {
	t.Helper()
	_, before := imagetest.Pack(t, tree)
	recorder := inputs.NewRecorder(tree, func(int64) {})
	list, err := pkglist.Query(t.Context(), sandbox.Isolated{ImageDir: tree, Work: t.TempDir(), Observer: recorder}, pkglist.Commands(tree))
	if _, after := imagetest.Pack(t, tree); after.SHA256 != before.SHA256 {
		t.Error("the query has changed the tree")
	}
	if change := recorder.Finish().Change(tree); change != "" {
		t.Errorf("the next build would repeat the query: %s", change)
	}
	return list.Text(), err
}

func wantList(t *testing.T, tree, want string) {
	t.Helper()
	got, err := query(t, tree)
	imagetest.Must(t, err)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func wantError(t *testing.T, tree, text string) {
	t.Helper()
	if list, err := query(t, tree); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the list %.200q and the error %v, want an error with %q", list, err, text)
	}
}

func addDpkg(t *testing.T, tree string, packages ...[4]string) {
	imagetest.AddProgram(t, tree, "dpkg-query")
	status := ""
	for _, p := range packages {
		status += fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: %s\nStatus: %s\nMulti-Arch: same\n\n", p[0], p[1], p[2], p[3])
	}
	imagetest.Write(t, tree, map[string]string{"var/lib/dpkg/status": status}) // dpkg-query warns of the missing descriptions
}

func addRPM(t *testing.T, tree, dbpath string) {
	imagetest.AddProgram(t, tree, "rpm")
	imagetest.Must(t, os.MkdirAll(tree+"/usr/lib/rpm", 0o755))
	imagetest.Run(t, "cp", "/usr/lib/rpm/rpmrc", "/usr/lib/rpm/macros", tree+"/usr/lib/rpm")
	imagetest.Write(t, tree, map[string]string{"etc/rpm/macros": "%_dbpath " + dbpath + "\n"})
}

// buildRPM returns the file of a package without files.
func buildRPM(t *testing.T, name, version, arch, further string) string {
	dir := t.TempDir()
	spec := fmt.Sprintf("Name: %s\nVersion: %s\nRelease: 1.el9\nSummary: s\nLicense: MIT\n%s\n%%description\n%%files\n", name, version, further)
	imagetest.Write(t, dir, map[string]string{"spec": spec})
	imagetest.Run(t, "rpmbuild", "-bb", "--target", arch, "--define", "_topdir "+dir, dir+"/spec")
	files, _ := filepath.Glob(dir + "/RPMS/*/*.rpm")
	return files[0]
}

func installRPMs(t *testing.T, db string, files ...string) {
	options := []string{"--install", "--justdb", "--nodeps", "--force", "--ignorearch", "--dbpath", db}
	imagetest.Run(t, "rpm", append(options, files...)...)
}

func TestDpkg(t *testing.T) {
	imagetest.NeedRoot(t, "dpkg-query", "rpm")
	tree := t.TempDir()
	addDpkg(t, tree,
		[4]string{"libc6", "2.36-9", "amd64", "install ok installed"},
		[4]string{"libc6", "2.36-9", "i386", "install ok installed"},
		[4]string{"held", "1:9.2p1-2", "amd64", "hold ok installed"},
		[4]string{"interrupted", "1", "amd64", "install ok unpacked"},
		[4]string{"selected-for-removal", "1", "amd64", "deinstall ok installed"},
		[4]string{"removed", "1", "amd64", "deinstall ok config-files"},
		[4]string{"purged", "1", "amd64", "purge ok not-installed"},
	)
	const want = "held\t1:9.2p1-2\tamd64\ninterrupted\t1\tamd64\nlibc6\t2.36-9\tamd64\nlibc6\t2.36-9\ti386\nselected-for-removal\t1\tamd64\n"
	wantList(t, tree, want)
	addRPM(t, tree, "/var/lib/rpm") // without a database, which rpm creates
	wantList(t, tree, want)
	imagetest.Write(t, tree, map[string]string{"var/lib/dpkg/status": "damaged\x1b[2J"})
	wantError(t, tree, "/var/lib/dpkg/status")
}

func TestRPM(t *testing.T) {
	imagetest.NeedRoot(t, "dpkg-query", "rpm", "rpmbuild")
	files := []string{
		buildRPM(t, "kernel", "5.14.0", "x86_64", ""), buildRPM(t, "kernel", "5.14.1", "x86_64", ""),
		buildRPM(t, "openssl", "3.0.7", "x86_64", "Epoch: 1"), buildRPM(t, "openssl", "3.0.7", "i686", "Epoch: 1"),
		buildRPM(t, "gpg-pubkey", "350d275d", "noarch", ""),
	}
	const want = "kernel\t5.14.0-1.el9\tx86_64\nkernel\t5.14.1-1.el9\tx86_64\nopenssl\t1:3.0.7-1.el9\ti686\nopenssl\t1:3.0.7-1.el9\tx86_64\n"
	for family, dbpath := range map[string]string{"RHEL": "/var/lib/rpm", "SUSE": "/usr/lib/sysimage/rpm"} {
		t.Run(family, func(t *testing.T) {
			tree := t.TempDir()
			addRPM(t, tree, dbpath)
			wantError(t, tree, "is empty")
			installRPMs(t, tree+dbpath, files...)
			wantList(t, tree, want)
			addDpkg(t, tree)
			wantList(t, tree, want)
			addDpkg(t, tree, [4]string{"alien", "1", "amd64", "install ok installed"})
			wantList(t, tree, "alien\t1\tamd64\n"+want)
			databases, _ := filepath.Glob(tree + dbpath + "/*")
			for _, file := range databases {
				imagetest.Must(t, os.WriteFile(file, []byte(strings.Repeat("damaged ", 1000)), 0o644))
			}
			wantError(t, tree, "error:")
		})
	}
}

func treeWithScript(t *testing.T, script string) string {
	imagetest.NeedRoot(t)
	tree := t.TempDir()
	imagetest.AddProgram(t, tree, "sh")
	imagetest.Must(t, os.WriteFile(tree+"/bin/rpm", []byte("#!/bin/sh\n"+script), 0o755))
	return tree
}

func TestFaultyPrograms(t *testing.T) {
	const good = `printf 'installed\ta\t1\tall\n'; `
	for script, want := range map[string]string{
		good + "exit 3":                         "exit status 3",
		good + "echo 'error: skipping h#' >&2":  "error: skipping",
		good + "echo hello":                     `"hello\n" describes no package`,
		good + `printf 'installed\tb\t1\tal'`:   "describes no package",
		`printf '\033[2J' >&2; exit 1`:          `\x1b[2J`,
		"while :; do printf %99999s x; done":    "more than 8 MB",
		"while :; do printf %99999s x; done>&2": "more than 8 MB",
	} {
		wantError(t, treeWithScript(t, script), want)
	}
}

func TestQueryEndsWithItsContext(t *testing.T) {
	tree := treeWithScript(t, "while :; do :; done")
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := pkglist.Query(ctx, sandbox.Isolated{ImageDir: tree, Work: t.TempDir()}, pkglist.Commands(tree)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got the error %v, want the end of the context", err)
	}
}

func TestTreeWithoutPackageManager(t *testing.T) {
	tree := t.TempDir()
	imagetest.Write(t, tree, map[string]string{"usr/bin/dpkg-query": "without a database", "usr/bin/rpm": "-> /nowhere"})
	if commands := pkglist.Commands(tree); commands != nil {
		t.Errorf("got the commands %q", commands)
	}
}
