// Package failover measures the DHCP service during failures of heads. The tests kill, pause,
// disconnect and overload heads. The tests measure how long clients get no answer, and verify that
// two machines never get the same address.
//
// The heads run the real program in network namespaces, as in package test. Many simulated machines
// (type client) share a namespace (type wire). Each machine uses a separate MAC address in packets
// and Ethernet frames, so bridges and DHCP servers see separate machines. The type offerLog records
// every answer and finds duplicate addresses. The DHCP client of busybox runs in addition to the
// simulated clients. For comparison, the tests run the same failures and the same load with a
// failover pair of ISC dhcpd. The pair uses the configuration exported by Luna.
//
// make test-timing runs each test for some seconds. LUNA_SOAK=1 (make soak) runs the full test time, and
// LUNA_SOAK=2m sets the approximate test time. Only soak tests verify the limits for the median and
// the 99th percentile, because a machine with additional load exceeds the limits too often.
package failover
