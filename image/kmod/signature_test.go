package kmod

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

func compress(t *testing.T, file, content string) []byte {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	var err error
	switch filepath.Ext(file) {
	case ".gz":
		w = gzip.NewWriter(&b)
	case ".xz":
		w, err = xz.NewWriter(&b)
	case ".zst":
		w, err = zstd.NewWriter(&b)
	default:
		return []byte(content)
	}
	if err == nil {
		_, err = io.WriteString(w, content)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestUnsigned(t *testing.T) {
	tree := t.TempDir()
	files := map[string]string{
		"kernel/good.ko": signatureMark, "kernel/good_xz.ko.xz": signatureMark, "extra/good_zst.ko.zst": signatureMark,
		"kernel/plain.ko": "", "kernel/own.ko.xz": "", "kernel/video/nvidia.ko.xz": "", "updates/ice.ko.zst": "", "extra/lustre.ko.gz": "",
	}
	dep := "kernel/missing.ko:\n"
	for file := range files {
		dep += file + ":\n"
	}
	files["modules.dep"], files["modules.order"] = dep, "kernel/good.ko\nkernel/good_xz.ko\nkernel/plain.ko\nkernel/own.ko\nkernel/ice.ko\n"
	for file, content := range files {
		path := filepath.Join(tree, "lib/modules/V", file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, compress(t, file, content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	k, err := Open(ImageDir{Dir: tree}, "V")
	if err != nil {
		t.Fatal(err)
	}
	for all, want := range map[bool]string{false: "ice lustre nvidia plain", true: "ice lustre nvidia own plain"} {
		if got, err := k.Unsigned(t.Context(), all); err != nil || strings.Join(got, " ") != want {
			t.Errorf("all=%t: got %v, %v, want %s", all, got, err, want)
		}
	}
}
