// Package oci reads container images and tar files, and unpacks them into the image directory of an operating system.
//
// [Parse] reads the name of a source. [Open] finds the image and its digest. [Image.Unpack] applies the layers, the oldest
// first, while they are downloaded. So no layer is stored, and the memory does not depend on the size of the files.
//
// go-containerregistry speaks to registries, and umoci applies the entries of a layer. This package adds what tar files of
// real systems need and umoci lacks: sparse files, ACLs in the text format of GNU tar, and SELinux labels.
package oci
