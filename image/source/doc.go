// Package source creates the image directory of an image. [Clone] copies another image directory, and [Grab] copies a running host with rsync.
// [Replace] exchanges an image directory for a new one that the caller fills.
package source
