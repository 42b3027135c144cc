// Package compressed boots emulated machines with root=compressed, and compares them with machines that have a tmpfs.
package compressed
