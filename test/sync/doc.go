// Package sync tests `luna node sync` and `luna node redeploy` with real heads and real sshd processes. The real installer installs
// each node to a directory. Its sshd runs in this directory, in a network and a mount namespace of its own.
package sync
