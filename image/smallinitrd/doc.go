// Package smallinitrd builds the small initrd of an image version, selects its parts for a node, and runs it on the node.
//
// All nodes download the kernel and the initrd from the heads. The size of both files limits the speed of a large boot. The
// complete initrd of dracut has all drivers and tools, and some 50 MB. The small initrd has the driver of the boot
// interface, and the heads append luna-install ([InstallerArchive]). A node that needs more downloads the complete initrd from the swarm.
//
// # The file
//
// [Build] writes a zip file without compression. Each entry is a compressed cpio archive: "base" has the links to luna-install, the
// modules for a compressed root, and the common drivers of disks for the report of the hardware. Each other archive has a group of
// kernel modules with their firmware. The entry "drivers" is a text file with a line for each
// PCI ID: the names of the archives for this network card. [Parts] returns "base" and the archives for a card. The kernel
// unpacks several archives in their order. Only the entry "microcode" is not compressed. This entry is
// the first archive, because the kernel searches microcode only before the first compressed archive. [Parts] leaves out the
// microcode of other CPUs.
//
// Image versions store this file, so later releases must still read it.
//
// [BuildPlain] writes one archive with the drivers of all network cards, for an image without dracut.
//
// # On the node
//
// The kernel starts luna-install as process 1, which calls [Run]. Run mounts the usual file systems, loads the drivers, and
// starts luna-install again to install the node. Then Run starts the operating system, or the complete initrd.
package smallinitrd
