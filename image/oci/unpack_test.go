package oci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/test/imagetest"
)

// TestEqualsUmoci: each form of an image gives the image directory of umoci unpack.
func TestEqualsUmoci(t *testing.T) {
	needRoot(t, "setcap", "setfacl")
	special, dir := imagetest.Plant(t, "special/ping", "special/acl/file"), t.TempDir()
	run(t, "sh", "-ec", `cd "$0/special"; setcap cap_net_raw+ep ping; chmod 4755 acl/file; setfacl -m u:1001:rw acl/file; setfacl -d -m g:7:rx acl
		mknod null c 1 3; mkfifo fifo; chmod 555 ..; tar -C .. --xattrs --xattrs-include='*' -cf "$1" .`, special, dir+"/special.tar")
	layout := layoutOf(t,
		tarOf(t, "usr/", "usr/lib/", "lib -> usr/lib", "gone=1", "back=old", "a=first", "b => a", "c => a", "x=shared", "y => x",
			"opaque/", "opaque/old=1", "opaque/sub/", "opaque/sub/old=1", "deleted/", "deleted/file=1", "wasdir/", "wasdir/file=1", "wasfile=1"),
		dir+"/special.tar",
		tarOf(t, ".wh.gone", ".wh.back", ".wh.deleted", ".wh.never", "a=second", ".wh.x", "z => y", "lib/through=link",
			"opaque/", "opaque/-early=1", "opaque/.wh..wh..opq", "opaque/new=1", "wasdir=file", "wasfile/", "wasfile/file=1", "special/acl/later=1"),
		tarOf(t, "back=new", "d => a"))
	run(t, "umoci", "unpack", "--image", layout+":v1", dir+"/bundle")
	want := dir + "/bundle/rootfs"
	if got := read(t, want, "a") + read(t, want, "b") + read(t, want, "z") + read(t, want, "back"); got != "secondfirstsharednew" {
		t.Fatalf("umoci has unpacked %q", got)
	}
	skopeo(t, "copy", "oci:"+layout+":v1", "oci-archive:"+dir+"/oci.tar:v1")
	skopeo(t, "copy", "oci:"+layout+":v1", "docker-archive:"+dir+"/docker.tar:example.test/x:1")
	skopeo(t, "copy", "--dest-compress-format=zstd", "docker-archive:"+dir+"/docker.tar", "oci:"+dir+"/zstd:v1")
	run(t, "sh", "-ec", `cd "$0"; gzip -k docker.tar; xz -k oci.tar; cp oci.tar rocky:9.tar; cp docker.tar a:b:c`, dir)
	registry := startRegistry(t)
	skopeo(t, "copy", "--dest-tls-verify=false", "oci:"+layout+":v1", "docker://"+registry+"/x")
	skopeo(t, "copy", "--dest-tls-verify=false", "--format=v2s2", "oci:"+layout+":v1", "docker://"+registry+"/a/b:docker")
	digestOf := func(source string) string {
		return skopeo(t, "inspect", "--tls-verify=false", "--format={{.Digest}}", source)
	}
	manifest := digestOf("oci:" + layout + ":v1")
	id := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(run(t, "skopeo", "inspect", "--config", "--raw", "docker-archive:"+dir+"/docker.tar"))))
	pushed := digestOf("docker://" + registry + "/x")
	for source, wantDigest := range map[string]string{
		layout: manifest, "oci:" + layout + ":v1": manifest, dir + "/oci.tar": manifest, "oci-archive:" + dir + "/oci.tar:v1": manifest,
		dir + "/oci.tar.xz": manifest, dir + "/rocky:9.tar": manifest, "file://" + dir + "/rocky:9.tar:v1": manifest,
		dir + "/docker.tar": id, dir + "/docker.tar.gz": id, "docker-archive:" + dir + "/a:b:c:example.test/x:1": id,
		dir + "/zstd":                              digestOf("oci:" + dir + "/zstd:v1"),
		"docker://" + registry + "/x":              pushed,
		"docker://" + registry + "/x@" + pushed:    pushed,
		"docker://" + registry + "/x:v2@" + pushed: pushed,
		"docker://" + registry + "/a/b:docker":     digestOf("docker://" + registry + "/a/b:docker"),
	} {
		tree, digest := mustUnpack(t, source, Options{})
		if imagetest.SameTree(t, want, tree); digest != wantDigest || t.Failed() {
			t.Fatalf("%s has the digest %s, want %s", source, digest, wantDigest)
		}
	}
	refused(t, "docker://"+registry+"/x:nosuch", Options{}, "has no such image")
}

// TestTarOfTree: a tar file of GNU tar gives the original image directory.
func TestTarOfTree(t *testing.T) {
	tree := imagetest.EveryKind(t)
	must(t, os.Truncate(tree+"/a/lastlog", 1<<30))
	must(t, os.Mkdir(tree+"/etc", 0o755))
	must(t, os.WriteFile(tree+"/etc/passwd", []byte("daemon:x:1:1::/:/bin/false\n"), 0o644))
	run(t, "setfacl", "-m", "u:daemon:r", tree+"/a/zeros")
	file := filepath.Join(t.TempDir(), "tree.tar")
	withoutXattrs := func(all map[string]imagetest.Seen) {
		for name, seen := range all {
			for attribute := range seen.Xattrs {
				if !strings.HasPrefix(attribute, "system.posix_acl") {
					delete(seen.Xattrs, attribute)
				}
			}
			if len(seen.Xattrs) == 0 {
				seen.Xattrs = nil
			}
			all[name] = seen
		}
	}
	// GNU tar writes each name of a FIFO as a FIFO of its own.
	must(t, os.Remove(tree+"/shared/fifo2"))
	run(t, "tar", "-C", tree, "-S", "--xattrs", "--xattrs-include=*", "--zstd", "-cf", file, ".")
	got, digest := mustUnpack(t, file, Options{})
	imagetest.SameTree(t, tree, got)
	if want := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(read(t, file)))); digest != want {
		t.Errorf("the digest is %s, want %s", digest, want)
	}
	run(t, "tar", "-C", tree, "-S", "--acls", "-cf", file, ".")
	got, _ = mustUnpack(t, file, Options{})
	imagetest.SameTree(t, tree, got, withoutXattrs)

	must(t, os.Remove(tree+"/etc/passwd"))
	run(t, "tar", "-C", tree, "--acls", "-cf", file, "a/zeros")
	refused(t, file, Options{}, "/a/zeros: the ACL names the user 'daemon', which the image directory does not have")
}

// TestTarFormats: the formats and compressions of tar keep the holes of a sparse file.
func TestTarFormats(t *testing.T) {
	needRoot(t, "xz", "bzip2")
	tree := imagetest.Plant(t, "etc/file")
	imagetest.Sparse(t, tree+"/etc/lastlog", 1<<20, map[int64]string{1 << 19: "x"})
	run(t, "find", tree, "-exec", "touch", "-d", "@1000", "{}", "+")
	file := filepath.Join(t.TempDir(), "tree")
	for _, options := range []string{"--format=gnu -z", "--format=oldgnu -J --label=backup", "--format=pax --sparse-version=0.0 -j", "--format=pax --sparse-version=0.1 --pax-option=comment=x"} {
		run(t, "tar", append(strings.Fields(options), "-C", tree, "-S", "-cf", file, ".")...)
		got, _ := mustUnpack(t, file, Options{})
		imagetest.SameTree(t, tree, got)
	}
}

// TestImpliedDirectories: a directory without an entry depends neither on the umask nor on the clock.
func TestImpliedDirectories(t *testing.T) {
	needRoot(t)
	defer unix.Umask(unix.Umask(0o077))
	tree, _ := mustUnpack(t, tarOf(t, "usr/lib/file=1"), Options{})
	for _, dir := range []string{".", "usr", "usr/lib"} {
		if seen := imagetest.Look(t, tree)[dir]; seen.Mode != "40755" || seen.Mtime != "0.000000000" {
			t.Errorf("%s: %+v", dir, seen)
		}
	}
}

// TestNothingOutside: names and links that lead out of the image directory do not change the files there.
func TestNothingOutside(t *testing.T) {
	needRoot(t)
	outside := imagetest.Plant(t, "file")
	before, up := imagetest.Look(t, outside), strings.Repeat("../", 20)+outside[1:]
	for _, c := range []struct {
		entries []string
		inside  string // the file in the image directory, or
		err     string
	}{
		{entries: []string{up + "/file=new"}, inside: outside + "/file"},
		{entries: []string{outside + "/file=new"}, inside: outside + "/file"},
		{entries: []string{"link -> " + outside, "link/file=new"}, inside: outside + "/file"},
		{entries: []string{"link -> " + up, "link/file=new"}, inside: outside + "/file"},
		{entries: []string{"link -> " + outside + "/file", "link=new"}, inside: "link"},
		{entries: []string{"link -> " + outside, "link/", "link/file=new"}, inside: "link/file"},
		{entries: []string{"link -> " + outside, "link/.wh.file", "link/.wh..wh..opq", "file=new"}, inside: "file"},
		{entries: []string{"hard => " + up + "/file"}, err: "no such file"},
		{entries: []string{"link -> " + outside, "hard => link/file"}, err: "no such file"},
		{entries: []string{"file=1", ".wh..."}, err: "the whiteout names no file"},
		{entries: []string{"file=1", ". -> " + outside}, err: "root directory"},
	} {
		if file := tarOf(t, c.entries...); c.err != "" {
			refused(t, file, Options{}, c.err)
		} else if tree, _ := mustUnpack(t, file, Options{}); read(t, tree, c.inside) != "new" {
			t.Errorf("%q: %s has another content", c.entries, c.inside)
		}
		if now := imagetest.Look(t, outside); fmt.Sprint(now) != fmt.Sprint(before) {
			t.Fatalf("%q has changed the files outside: %v", c.entries, now)
		}
	}
}

// TestBadSources: each error names the fault.
func TestBadSources(t *testing.T) {
	dir, layer := t.TempDir(), tarOf(t, "file=genuine", "other=1")
	layout := layoutOf(t, layer)
	skopeo(t, "copy", "oci:"+layout+":v1", "docker-archive:"+dir+"/docker.tar:x:1")
	write := func(name, content string) string {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		return filepath.Join(dir, name)
	}
	docker := read(t, dir, "docker.tar")
	run(t, "sh", "-ec", `cd "$0"; mkfifo fifo; cp -a "$1" forged; cp -a "$1" two; umoci tag --image two:v1 v2; umoci config --image two:v2 --architecture riscv64
		for blob in forged/blobs/sha256/*; do if gzip -t <$blob; then zcat <$blob | sed s/genuine/altered/ | gzip >new; mv new $blob; fi; done`, dir, layout)
	for source, words := range map[string]string{
		write("empty", ""): "is empty or not a tar file",
		write("page.tar", strings.Repeat("<html>", 200)):                   "is empty or not a tar file",
		write("cut", read(t, layer)[:1024]):                                "the data is incomplete",
		write("cut2", read(t, layer)[:515]):                                "the data is incomplete",
		write("cut3", docker[:len(docker)/2]):                              "incomplete",
		write("altered", strings.Replace(docker, "genuine", "altered", 1)): "layer 1 of 1: the data is damaged: its digest is",
		write("config", strings.Replace(docker, `"linux"`, `"Linux"`, 1)):  "is not the configuration of the image",
		dir + "/forged":                    "layer 1 of 1: the data is damaged: its digest is",
		dir + "/two":                       "has 2 images: append a colon and one of the names [v1, v2]",
		dir + "/two:v2":                    "the image is for linux/riscv64",
		dir + "/docker.tar:x:2":            "has no image 'x:2': its names are [docker.io/library/x:1]",
		"oci-archive:" + layer:             "is a tar file of a root file system",
		dir:                                "luna osimage add NAME path=",
		dir + "/fifo":                      "not a regular file",
		dir + "/nosuch":                    "the head has no file",
		"debian:12":                        "needs the prefix docker://",
		"-":                                "the source must be",
		"https://registry.invalid/x.tar":   "https:// is not supported",
		"containers-storage:x":             "podman save",
		"docker://registry.invalid/Upper":  "is not the name of an image",
		"docker://ann:pw@registry.invalid": "must not contain a user or a password",
	} {
		refused(t, source, Options{}, words)
	}
	refused(t, layout, Options{Platform: "amd64"}, "is not a platform of nodes")
	mustUnpack(t, dir+"/two:v2", Options{Platform: "linux/riscv64"})
	mustUnpack(t, dir+"/docker.tar:x:1", Options{})

	ctx, cancel := context.WithCancel(t.Context())
	image, err := Open(ctx, Source{Path: layout}, Options{})
	must(t, err)
	defer image.Close()
	if err := image.Unpack(ctx, t.TempDir(), func(_, _ int64) { cancel() }); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled import: %v", err)
	}
}
