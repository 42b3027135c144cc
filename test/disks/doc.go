// Package disks tests declared disks on emulated machines with NVMe and USB disks. The tests run with make soak.
package disks
