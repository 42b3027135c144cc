// Package state interprets the reports about a node: which state the node is in, whether it is current, and whether it has
// returned from a restart. The package also makes the records of pings and restarts. It reads no clock, disk or network.
//
// The rules can change without a new format. Package history has the rules of the state machine.
package state
