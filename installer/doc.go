// Package installer installs the operating system on a node. luna-install runs it in the initrd.
//
// The installer configures the boot interface, requests the plan from a head, runs the scripts of the group, downloads the
// image and unpacks it during the download, writes the identity and the network configuration of the node into the tree,
// and reports the progress to the heads. Then the initrd starts the operating system.
//
// The installation is a list of steps (steps.go). Everything that differs between the small initrd, the complete initrd and a
// simulation is behind one interface (package host). Each job has a package below this one.
//
//   - The installation succeeds only if the artifact has the hashes in the plan and the tree is configured and on disk. A
//     failed stage is reported with its last output and repeated (see retry.go). Smaller problems, such as a failed command
//     inside a script, are reported and do not stop the installation.
//   - The installation does not depend on a single head. Each request tries all heads with short timeouts. Reports are sent
//     in the background.
//   - Each step can be repeated with the same result.
//   - The installer resolves paths inside the tree, so that an absolute link in an image does not lead to a file of the initrd.
package installer
