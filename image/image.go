// Package image packs the tree of an operating system into an artifact and unpacks the artifact on a node. The package also
// builds the initrd that a node boots, and runs commands in the tree.
//
// The packages below internal/image do the work and have the documentation. This package keeps their public names.
package image

import (
	"context"
	"io"

	"github.com/clustervision/luna/internal/image/artifact"
	"github.com/clustervision/luna/internal/image/initrd"
	"github.com/clustervision/luna/internal/image/sandbox"
	"github.com/clustervision/luna/internal/image/source"
)

// Summary describes an artifact.
type Summary = artifact.Summary

// Progress receives the bytes that are done, and the total.
type Progress = artifact.Progress

// UnpackOptions are the options of [Unpack].
type UnpackOptions = artifact.UnpackOptions

// Store is a directory of artifacts.
type Store = artifact.Store

// GrabSpec describes the source and the target of [Grab].
type GrabSpec = source.GrabSpec

// ChrootSpec describes a command for [Chroot].
type ChrootSpec = sandbox.ChrootSpec

// LockedError means that another process uses a tree.
type LockedError = sandbox.LockedError

// Kernel is a kernel with its modules in a tree.
type Kernel = initrd.Kernel

// InitrdSpec describes an initrd for [BuildInitrd].
type InitrdSpec = initrd.InitrdSpec

// ErrMismatch means that an artifact does not match its hash.
var ErrMismatch = artifact.ErrMismatch

// ErrNoKernel means that a tree has no bootable kernel.
var ErrNoKernel = initrd.ErrNoKernel

// DefaultGrabExclude is the default exclude list of an image.
var DefaultGrabExclude = source.DefaultGrabExclude

// Pack calls [artifact.Pack].
func Pack(ctx context.Context, tree string, w io.Writer, progress Progress) (Summary, error) {
	return artifact.Pack(ctx, tree, w, progress)
}

// Unpack calls [artifact.Unpack].
func Unpack(ctx context.Context, r io.Reader, dest string, opts UnpackOptions) (Summary, error) {
	return artifact.Unpack(ctx, r, dest, opts)
}

// UnpackInitrd calls [artifact.UnpackInitrd].
func UnpackInitrd(r io.Reader, dir string) error {
	return artifact.UnpackInitrd(r, dir)
}

// HasOldTrailer calls [artifact.HasOldTrailer].
func HasOldTrailer(path string) bool {
	return artifact.HasOldTrailer(path)
}

// Open calls [artifact.Open].
func Open(dir string) (*Store, error) {
	return artifact.Open(dir)
}

// IsDamage calls [artifact.IsDamage].
func IsDamage(err error) bool {
	return artifact.IsDamage(err)
}

// Clone calls [source.Clone].
func Clone(ctx context.Context, from, to string, progress Progress) error {
	return source.Clone(ctx, from, to, progress)
}

// Grab calls [source.Grab].
func Grab(ctx context.Context, spec GrabSpec) error {
	return source.Grab(ctx, spec)
}

// Chroot calls [sandbox.Chroot].
func Chroot(ctx context.Context, spec ChrootSpec) (exitCode int, err error) {
	return sandbox.Chroot(ctx, spec)
}

// ChrootChild calls [sandbox.ChrootChild].
func ChrootChild() {
	sandbox.ChrootChild()
}

// Kernels calls [initrd.Kernels].
func Kernels(tree string) ([]Kernel, error) {
	return initrd.Kernels(tree)
}

// ReadsZstd calls [initrd.ReadsZstd].
func ReadsZstd(tree string, kernel Kernel) bool {
	return initrd.ReadsZstd(tree, kernel)
}

// BuildInitrd calls [initrd.BuildInitrd].
func BuildInitrd(ctx context.Context, spec InitrdSpec) error {
	return initrd.BuildInitrd(ctx, spec)
}

// OwnInitrd calls [initrd.OwnInitrd].
func OwnInitrd(tree, version string) (string, error) {
	return initrd.OwnInitrd(tree, version)
}

// HasInstaller calls [initrd.HasInstaller].
func HasInstaller(ctx context.Context, tree, file, workDir string) (bool, error) {
	return initrd.HasInstaller(ctx, tree, file, workDir)
}

// ReadInstaller calls [initrd.ReadInstaller].
func ReadInstaller(ctx context.Context, tree, file, workDir string) ([]byte, error) {
	return initrd.ReadInstaller(ctx, tree, file, workDir)
}
