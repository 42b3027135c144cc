// Package upgrade tests this source against the releases, which the tests build from the history.
//
// The rolling upgrade replaces the programs head by head while clients use the cluster. The target is the next release:
// this source with additional fields and the next format. Both releases run as real programs in network namespaces, as
// in package test. Other tests open the stored data of each release, and verify that no public name disappears.
//
// Tests that mostly wait run in parallel. Tests that compile or boot a machine do not, so they take no CPU time from the heads
// of other tests.
package upgrade
