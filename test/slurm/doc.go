// Package slurm follows docs/slurm.md, with a head in a container and a node in QEMU.
package slurm
