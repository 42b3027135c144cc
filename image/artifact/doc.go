// Package artifact packs the tree of an operating system into an artifact, stores artifacts on a head, and unpacks
// artifacts and initrds on a node.
//
// # The artifact
//
// An artifact is a file named by its SHA-256. The same tree results in the same artifact on every head.
//
// Pack writes a PAX tar with the files in the order of their paths, splits the tar into chunks of at most 4 MiB, and
// compresses each chunk to a zstd frame. Independent frames allow a head or a node to use all CPUs. A skippable frame with the
// length of the next frame precedes each frame, and another skippable frame marks the end. An artifact without the end
// is truncated. Every zstd decoder ignores skippable frames, so an artifact can be unpacked without Luna:
//
//	zstd -dc ARTIFACT | tar -x --numeric-owner --acls --xattrs --xattrs-include='*'
//
// An artifact contains modes, numeric owners, modification times in nanoseconds, hard links, symbolic links, devices,
// FIFOs, POSIX ACLs and the extended attributes user.*, security.capability, security.selinux and security.ima. ACLs are
// written twice: in the kernel's format for Unpack, and as text for the option --acls of tar. Sockets are left out.
// FindOmissions lists what an artifact of a tree lacks.
//
// # Small changes
//
// The end of a frame depends only on the files near it (layout.go). So most frames of a changed tree are frames of its
// earlier artifact. Earlier releases split the same tar every 4 MiB: TarSum compares the content of such artifacts.
//
// Store.Pack copies these frames instead of compressing them again. An index of each artifact (index.go) has two keys for
// the frames. The first key is the state of the inodes of a group of files: if the state is unchanged, the files are not
// read. The second key is the BLAKE3 hash of the chunk: it finds frames after a copy of the tree, and within a changed large
// file. An index is only a cache. It has checksums of itself and of each frame, and is valid only for the program that wrote it.
//
// The compressed root has the same kind of index, with the hash of each block as its only key (blocks.go).
//
// A head with a similar artifact builds a new artifact from parts (parts.go). Parts do not depend on the format of an
// artifact.
//
// # Sparse files
//
// At a site with large user IDs /var/log/lastlog has an apparent size of a terabyte, and almost no data. So Pack writes
// only the data of sparse files, as GNU sparse 1.0 entries. archive/tar cannot write these entries, and returns holes as
// zeros when it reads them. This package therefore encodes the entries itself.
//
// The file system reports whether a file has holes. A block of 4 KiB is stored as a hole if all its bytes are zero. The
// holes that a file system reports are not used directly, because they differ between file systems. A file without holes,
// such as a swap file, is restored without holes.
//
// # Consistency
//
// Pack records the state of every file before it reads the first one. If a file changes until it is packed, Pack fails.
// As root on Linux 5.2 or newer, Pack reads a clone of the tree's mount. The clone has no other mounts, so file systems
// that are mounted in the tree are left out. Copy uses the same scan, and the writer of Unpack.
package artifact
