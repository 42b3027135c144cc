// Package initrd finds the kernels of an image directory, and builds the complete initrd with the dracut of the image directory.
//
// dracut runs isolated from the head: see package sandbox. The dracut module 95luna is added during the
// build, so the image needs no files of Luna.
package initrd
