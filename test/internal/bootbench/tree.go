package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// Sizes in bytes with the scale 1, and the files of the tree.
const (
	kernelSize = 12e6
	initrdSize = 9e6
	imageSize  = 300e6
	fileSize   = 48 << 10

	kernelPath = "boot/vmlinuz-6.1.0"
	initrdPath = "boot/initramfs-6.1.0.img"
)

// tree has the content of files by their path.
type tree map[string][]byte

// newTree returns a generated operating system. Kernel and initrd cannot be compressed. The other files shrink to about a third.
func newTree(scale float64) tree {
	source := rand.NewChaCha8([32]byte{})
	noise := func(size float64) []byte {
		data := make([]byte, int(size))
		_, _ = source.Read(data) // never fails
		return data
	}
	t := tree{
		kernelPath: noise(scale * kernelSize), initrdPath: noise(scale * initrdSize),
		"lib/modules/6.1.0/modules.dep": []byte("\n"), "sbin/init": []byte("init\n"), "etc/os-release": []byte("ID=debian\n"),
	}
	files := int(3 * scale * (imageSize - kernelSize - initrdSize) / fileSize)
	for i := range files {
		var data []byte
		for len(data) < fileSize {
			data = append(data, bytes.Repeat(noise(64), 3)...)
		}
		t[fmt.Sprintf("usr/share/%d/%d", i/10, i)] = data
	}
	return t
}

func (t tree) write(root string) error {
	for name, data := range t {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, data, 0o755); err != nil {
			return err
		}
	}
	return nil
}

// verify returns an error unless root has all files of the tree.
func (t tree) verify(root string) error {
	for name, want := range t {
		path := filepath.Join(root, name)
		got, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("%s differs from the image", path)
		}
	}
	return nil
}
