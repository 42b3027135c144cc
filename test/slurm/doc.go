// Package slurm follows docs/slurm.md and docs/slurm-reboot.md, with a head in a container. TestPage and TestLateLink have a node
// in QEMU, and TestReboots has simulated nodes with a real slurmd.
package slurm
