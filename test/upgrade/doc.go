// Package upgrade tests the two promises of Luna: the data of each release opens, and programs that follow the manual of the last
// release keep working.
//
// The samples in testdata stand for the data of the releases. The rolling upgrade replaces the programs of the last release head by
// head, while nodes boot and clients change the inventory. Both releases run as real programs in network namespaces, as in
// package test. The tests build a release from the history, and those that need an older one than the last run only in the soak.
//
// Tests that mostly wait run in parallel. Tests that compile or boot a machine do not, so they take no CPU time from the heads
// of other tests.
package upgrade
