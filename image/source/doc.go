// Package source creates the tree of an image. [Clone] copies another tree, and [Grab] copies a running host with rsync.
// [Replace] exchanges a tree for a new one that the caller fills.
package source
