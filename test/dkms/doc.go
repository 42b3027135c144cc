// Package dkms updates the kernel of an image with a real DKMS driver, and loads the module in an emulated machine.
package dkms
