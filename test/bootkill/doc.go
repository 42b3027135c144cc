// Package bootkill kills heads while nodes boot. At each step of a boot, the test kills the head
// serving the node with SIGKILL. In a second test, every head reboots in turn while nodes boot in a
// loop. Every node must boot without help.
//
// The tests watch the packets at the network interface of each head, and kill a head exactly at the
// packet of a boot step. Emulated machines run the steps of the firmware. The steps of the
// installer run in luna-install on a simulated node, without firmware and kernel.
//
// Outside the soak, only the last step of the installer and the reboots run.
package bootkill
