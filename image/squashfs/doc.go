// Package squashfs converts an artifact to a squashfs, and mounts a squashfs as the writable root of a node.
//
// # The file
//
// [Convert] writes squashfs 4.0, as the directory fs/squashfs of Linux defines the format. The input is the tar artifact, so
// both artifacts of a version have the same files, and the same tree gives the same bytes on every head. With mksquashfs,
// each head would need the program, and the bytes would depend on its version.
//
// # Small changes
//
// Each block of a file is compressed alone, and so is each fragment with several small files. A fragment ends before the first
// file that does not fit, so the fragments after a change soon have the same files as before. [Store] therefore finds nearly all
// blocks in the earlier files of a store, through [artifact.Blocks]. It still reads the whole tar, and builds all tables again.
//
// # The supplement
//
// A list in JSON follows the file system. The list has two kinds of files, which [Mount] completes in the overlay:
//
//   - Files with POSIX ACLs, because squashfs cannot store ACLs.
//   - Files that consist mostly of holes, such as /var/log/lastlog. Most kernels report no holes in a squashfs, so the first
//     write would fill the memory with zeros. The squashfs has only the data of such a file.
//
// Times have whole seconds, from 1970 to 2106.
package squashfs
