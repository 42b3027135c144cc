// Package source creates the tree of an image. [Clone] copies another tree, and [Grab] copies a running host with rsync.
package source
