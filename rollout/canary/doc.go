// Package canary decides which nodes a rollout may restart, and what their results prove.
//
// A system is an image version with settings. A turn is the permission of one rollout to restart one node. Only canaries get a turn
// for a system until one of them has returned healthy with it.
//
//	state.go     the states of a node
//	admit.go     whether a node gets a turn
//	blockers.go  the canaries that keep other nodes from a system
//	finish.go    the results of turns
//	failure.go   what a failure says about a version or about settings
//	warnings.go  the failed versions and settings, for the status
package canary
