// Package ipv6 boots QEMU machines over IPv6 with the commands of docs/ipv6.md. One boot and a flood run for each change, and the
// other tests run in make soak.
package ipv6
