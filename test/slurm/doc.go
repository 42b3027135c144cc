// Package slurm follows the pages about Slurm, with a head in a container. TestReboots and TestRejection have simulated nodes with
// a real slurmd. The other tests have a node in QEMU.
package slurm
