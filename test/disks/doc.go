// Package disks tests disk layouts on emulated machines with NVMe and USB disks. The tests run with make soak.
package disks
