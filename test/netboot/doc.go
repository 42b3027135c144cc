// Package netboot starts netboot entries on emulated machines, with the commands of docs/netboot.md.
package netboot
