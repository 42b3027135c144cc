// Package sandbox runs the programs of an image on a head.
//
// The author of an image is not trusted. [Isolated] runs a program of an image directory isolated from the head, with an overlay over
// the image directory. The kernel removes all processes and mounts when the program ends, even after kill -9. An [Observer] learns which files the
// program reads.
//
// [Chroot] runs a command of an administrator in an image directory, in its own mount and PID namespaces. A seccomp filter makes uname(2)
// return the kernel version of the image, because build scripts use the version to select the kernel to build for.
package sandbox
