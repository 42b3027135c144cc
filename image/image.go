// Package image packs the tree of an operating system into an artifact and unpacks the artifact on a node. The package also
// builds the initrd that a node boots, and runs commands in the tree.
//
// The packages below internal/image do the work and have the documentation. This package keeps their public names. The
// types are not aliases, because apidiff reports an alias of a type in another package as an incompatible change.
package image

import (
	"context"
	"errors"
	"io"

	"github.com/clustervision/luna/internal/image/artifact"
	"github.com/clustervision/luna/internal/image/initrd"
	"github.com/clustervision/luna/internal/image/sandbox"
	"github.com/clustervision/luna/internal/image/source"
)

// Summary describes an artifact.
type Summary artifact.Summary

// Progress receives the bytes that are done, and the total.
type Progress artifact.Progress

// UnpackOptions are the options of [Unpack].
type UnpackOptions artifact.UnpackOptions

// Store is a directory of artifacts.
type Store struct{ *artifact.Store }

// Pack calls [artifact.Store.Pack].
func (s *Store) Pack(ctx context.Context, name, tree string, progress Progress) (Summary, error) {
	sum, err := s.Store.Pack(ctx, name, tree, artifact.Progress(progress))
	return Summary(sum), err
}

// GrabSpec describes the source and the target of [Grab].
type GrabSpec source.GrabSpec

// ChrootSpec describes a command for [Chroot].
type ChrootSpec sandbox.ChrootSpec

// LockedError means that another process uses a tree.
type LockedError sandbox.LockedError

func (e *LockedError) Error() string { return (*sandbox.LockedError)(e).Error() }

// public replaces the internal cause of the error for a locked tree with a [LockedError].
func public(err error) error {
	if locked, ok := errors.AsType[*sandbox.LockedError](err); ok {
		return withCause{err, (*LockedError)(locked)}
	}
	return err
}

// withCause has the text of an error, and another cause.
type withCause struct {
	error
	cause error
}

func (e withCause) Unwrap() error { return e.cause }

// Kernel is a kernel with its modules in a tree.
type Kernel initrd.Kernel

// InitrdSpec describes an initrd for [BuildInitrd].
type InitrdSpec initrd.InitrdSpec

// ErrMismatch means that an artifact does not match its hash.
var ErrMismatch = artifact.ErrMismatch

// ErrNoKernel means that a tree has no bootable kernel.
var ErrNoKernel = initrd.ErrNoKernel

// DefaultGrabExclude is the default exclude list of an image.
var DefaultGrabExclude = source.DefaultGrabExclude

// Pack calls [artifact.Pack].
func Pack(ctx context.Context, tree string, w io.Writer, progress Progress) (Summary, error) {
	sum, err := artifact.Pack(ctx, tree, w, artifact.Progress(progress))
	return Summary(sum), err
}

// Unpack calls [artifact.Unpack].
func Unpack(ctx context.Context, r io.Reader, dest string, opts UnpackOptions) (Summary, error) {
	sum, err := artifact.Unpack(ctx, r, dest, artifact.UnpackOptions(opts))
	return Summary(sum), err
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
	s, err := artifact.Open(dir)
	if err != nil {
		return nil, err
	}
	return &Store{s}, nil
}

// IsDamage calls [artifact.IsDamage].
func IsDamage(err error) bool {
	return artifact.IsDamage(err)
}

// Clone calls [source.Clone].
func Clone(ctx context.Context, from, to string, progress Progress) error {
	return public(source.Clone(ctx, from, to, artifact.Progress(progress)))
}

// Grab calls [source.Grab].
func Grab(ctx context.Context, spec GrabSpec) error {
	return source.Grab(ctx, source.GrabSpec(spec))
}

// Chroot calls [sandbox.Chroot].
func Chroot(ctx context.Context, spec ChrootSpec) (exitCode int, err error) {
	exitCode, err = sandbox.Chroot(ctx, sandbox.ChrootSpec(spec))
	return exitCode, public(err)
}

// ChrootChild calls [sandbox.ChrootChild].
func ChrootChild() {
	sandbox.ChrootChild()
}

// Kernels calls [initrd.Kernels].
func Kernels(tree string) ([]Kernel, error) {
	found, err := initrd.Kernels(tree)
	var kernels []Kernel
	for _, k := range found {
		kernels = append(kernels, Kernel(k))
	}
	return kernels, err
}

// ReadsZstd calls [initrd.ReadsZstd].
func ReadsZstd(tree string, kernel Kernel) bool {
	return initrd.ReadsZstd(tree, initrd.Kernel(kernel))
}

// BuildInitrd calls [initrd.BuildInitrd].
func BuildInitrd(ctx context.Context, spec InitrdSpec) error {
	return initrd.BuildInitrd(ctx, initrd.InitrdSpec(spec))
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
