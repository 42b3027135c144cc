package source_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
	"github.com/clustervision/luna/test/imagetest"
)

const secretMark = "s3cr3t of "

// startNode starts a host with the programs for the search, and with the tables of accounts.
func startNode(t *testing.T) *runningHost {
	h := startHost(t)
	for _, program := range []string{"sh", "cat", "readlink", "stat", "sha256sum", "find"} {
		imagetest.AddProgram(t, h.root, program)
	}
	h.write(t, "etc/passwd", "root:x:0:0::/root:/bin/sh\n")
	h.write(t, "etc/group", "root:x:0:\n")
	h.write(t, "boot/vmlinuz", "kernel")
	return h
}

func (h *runningHost) shell(t *testing.T, script string) {
	t.Helper()
	run(t, "sh", "-ec", `cd "$0"; `+script, h.root)
}

func secretFile(path string) plan.File {
	return plan.File{Path: path, Content: []byte(secretMark + path), Owner: "root", Mode: 0o600, Secret: true}
}

// install writes files as the installer does.
func install(t *testing.T, dir string, files ...plan.File) {
	t.Helper()
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()
	result, err := nodefiles.Apply(nodefiles.Tree{Root: root}, plan.Setup{Files: files}, nodefiles.Options{})
	if err != nil || len(result.Problems) > 0 {
		t.Fatal(err, result.Problems)
	}
}

func secretsIn(t *testing.T, tree string) (found []string) {
	must(t, filepath.WalkDir(tree, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		if bytes.Contains(text, []byte(secretMark)) {
			found = append(found, path[len(tree):])
		}
		return err
	}))
	return found
}

func TestGrabWithoutSecrets(t *testing.T) {
	h := startNode(t)
	h.shell(t, "mkdir -p opt/slurm-24 opt/v1 opt/v2; ln -s slurm-24 opt/slurm; ln -s /opt/v1 opt/now")
	h.write(t, "etc/replaced", secretMark+"the time before Luna")
	later := secretFile("/opt/now/later")
	later.Secret = false
	files := []plan.File{later}
	for _, path := range []string{"/opt/slurm/etc/jwt.key", "/opt/now/key", "/etc/deleted", "/etc/replaced", "/etc/linked", `/etc/[a] *?\'$x`, `/etc/b\c`} {
		files = append(files, secretFile(path))
	}
	install(t, h.root, files...)
	h.shell(t, `ln -sfn v2 opt/now; ln etc/deleted etc/hard; cp etc/deleted 'boot/a
copy'; mv etc/linked opt/target; ln -s /opt/target etc/linked`)
	for _, rel := range []string{"etc/.luna-new", "etc/.luna-ABCDEFG234/new", "etc/forgotten", "opt/slurm-24/data/keys"} {
		h.write(t, rel, secretMark+rel)
	}
	h.write(t, "etc/public", strings.Repeat("x", len(secretMark+"/etc/deleted")))
	h.write(t, "etc/empty", "")
	secrets := source.Secrets{Paths: []string{"/opt/slurm/etc/jwt.key", later.Path, "/no/such"}, Contents: [][]byte{[]byte(secretMark + "etc/forgotten"), nil}}

	plain := h.spec(t.TempDir())
	plain.Never = secrets.Paths
	must(t, source.Grab(t.Context(), plain))
	if found := secretsIn(t, plain.ImageDir); len(found) != 15 {
		t.Fatalf("the declared paths must hide no case, but a plain grab copies only %q", found)
	}

	var log bytes.Buffer
	spec := h.spec(t.TempDir())
	spec.Never = []string{"/opt/slurm/data"}
	spec.Exclude = "+ *\n"
	spec.Log = &log
	spec.DryRun = true
	must(t, source.GrabWithout(t.Context(), spec, secrets, unexpected(t)))
	imagetest.OnlyIn(t, spec.ImageDir)
	if !strings.Contains(log.String(), `secret file "/etc/hard"`) || strings.Contains(log.String(), "\netc/hard") {
		t.Errorf("the dry run says:\n%s", &log)
	}

	spec.DryRun = false
	imagetest.Write(t, spec.ImageDir, map[string]string{"etc/replaced": "of the image"})
	must(t, source.GrabWithout(t.Context(), spec, secrets, unexpected(t)))
	if found := secretsIn(t, spec.ImageDir); found != nil {
		t.Errorf("the tree has %q", found)
	}
	run(t, "ls", spec.ImageDir+"/etc/public", spec.ImageDir+"/etc/empty")

	install(t, spec.ImageDir, secretFile("/etc/replaced"))
	install(t, spec.ImageDir)
	if got := run(t, "cat", spec.ImageDir+"/etc/replaced"); got != "of the image" {
		t.Errorf("after the deletion of a secret, a node with the grabbed image has %q", got)
	}
}

func TestGrabOfHostWithoutRecord(t *testing.T) {
	h := startNode(t)
	h.write(t, "opt/v1/etc/key", secretMark)
	h.shell(t, "ln -s v1 opt/now")
	for _, filesystem := range []string{"/", "/opt/now", "/opt/v1/etc"} {
		spec := h.spec(t.TempDir())
		spec.Filesystems = []string{filesystem}
		must(t, source.GrabWithout(t.Context(), spec, source.Secrets{Paths: []string{"/opt/now/etc/key"}}, unexpected(t)))
		if found := secretsIn(t, spec.ImageDir); found != nil {
			t.Errorf("%s: the tree has %q", filesystem, found)
		}
	}
}

func TestGrabStopsWhenUnsure(t *testing.T) {
	const record = "." + nodefiles.RecordPath
	for script, want := range map[string]string{
		"echo { >" + record:                  "record.json is damaged",
		": >" + record:                       "record.json is damaged",
		"rm " + record + "; mkdir " + record: "Is a directory",
		"mv etc/key etc/elsewhere":           "/etc/key is no longer in its place",
		"rm -f bin/find usr/bin/find":        "find is missing",
		": >../keys/authorized_keys":         "check that 'ssh root@127.0.0.1 true' works",
	} {
		h := startNode(t)
		h.write(t, "etc/key", secretMark)
		h.write(t, record, `{"files":{"/etc/key":{"path":"/etc/key","secret":true}}}`) // as release 0b8a2b7 writes it
		h.shell(t, script)
		spec := h.spec(t.TempDir())
		if err := source.GrabWithout(t.Context(), spec, source.Secrets{}, unexpected(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
		imagetest.OnlyIn(t, spec.ImageDir)
	}
}
