// Package swarm distributes artifacts. An artifact is one file, identified by its hash. Heads seed artifacts. Nodes and
// remote heads fetch an artifact, and send the data to a successor during the download. BitTorrent and HTTP are used
// if this relay stalls.
//
//   - [Describe] returns the [Descriptor] of a file: everything a peer needs to fetch and verify the file.
//   - [Swarm.Seed] serves a file.
//   - [Swarm.Fetch] downloads a file. [Download.Reader] reads the file while the download is running.
//   - [Tracker] is an HTTP handler that returns the addresses of predecessors and peers. Each head runs a tracker.
//
// DESIGN.md explains the mechanism.
package swarm
