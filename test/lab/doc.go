// Package lab simulates a data centre inside one machine. The black-box tests and the demo use the package.
//
// A [Lab] has networks, which are bridges, and on the networks
//
//   - hosts ([Host]): network namespaces in which real programs run ([Process]), such as the heads;
//   - machines ([Machine]): QEMU with firmware, a network card and a serial console;
//   - containers ([Container]): hosts with their own systemd, to test packages and Ansible;
//   - simulated nodes ([Node]): hosts that run DHCP, TFTP, an iPXE script and the real installer. A node needs about
//     1 % of the CPU time of a machine.
//
// [DebianTree] builds a small Debian image for machines. [HeadTree] builds the image for containers.
//
// Bridges, taps and addresses are in network namespaces of the lab, so the network of the machine that runs the lab
// stays unchanged. The names contain the lab and the process ID, so several labs can run at the same time. [Lab.Close]
// removes everything. If a process is killed, the next lab removes the remains: every lab holds a lock, and a lab
// without a lock is dead.
//
// The package needs root, Linux network namespaces and the programs that deps.sh installs. [Check] lists missing
// programs. Machines are emulated (TCG) by default: on virtual machines, /dev/kvm is often slower than the emulation.
package lab
