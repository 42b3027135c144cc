// Package secureboot boots QEMU machines that have Secure Boot and only the keys of Microsoft. The tests run in make soak.
package secureboot
