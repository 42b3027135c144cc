package api

import (
	"context"
	"net/netip"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Applied is the answer of the leader to a forwarded command. Result is valid on a head that has applied the Raft
// log up to Index.
type Applied struct {
	Index  uint64           `json:"index"`
	Result inventory.Result `json:"result"`
}

// Rotation is the progress of the last rotation of the cluster's keys.
type Rotation struct {
	Step  int       `json:"step" doc:"1: heads learn the new keys; 2: heads use the new keys and accept the old ones; 3: heads refuse the old keys, except the boot key; 4: heads refuse all old keys"`
	Done  bool      `json:"done" doc:"every live head refuses the old keys"`
	Ended time.Time `json:"ended,omitzero" doc:"time of the end of the last complete rotation"`
	Heads []string  `json:"heads" doc:"live heads still working on the present step"`
	Nodes []string  `json:"nodes" doc:"booting nodes; step 3 waits for them, for at most 15 minutes"`
	Away  []string  `json:"away" doc:"unreachable heads; they receive the new keys after their return"`
}

// HeadChange is the request of luna head change.
type HeadChange struct {
	Weight *int `json:"weight,omitempty" doc:"share of the DHCP networks and polled switches, relative to the weights of the remaining heads: 1 to 100; 1 by default"`
}

// DrainRequest is the request of luna head drain.
type DrainRequest struct {
	Wait   time.Duration `json:"wait,omitempty" doc:"maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0"`
	NoWait bool          `json:"no_wait,omitempty" doc:"do not wait for booting nodes"`
}

// LeaveRequest is the request of luna leave.
type LeaveRequest struct {
	Force  bool          `json:"force,omitempty" doc:"remove the head without waiting, even if the cluster loses the quorum or the only copy of an image"`
	Wait   time.Duration `json:"wait,omitempty" doc:"maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0"`
	NoWait bool          `json:"no_wait,omitempty" doc:"do not wait for booting nodes"`
}

// ReplaceRequest is the request of luna head replace.
type ReplaceRequest struct {
	TTL   time.Duration `json:"ttl,omitempty" doc:"lifetime of the join token in nanoseconds; one hour if 0"`
	Force bool          `json:"force,omitempty" doc:"remove the head even if the cluster loses the only copy of an image"`
}

// Safety reports whether a head can be stopped now.
type Safety struct {
	Head    string   `json:"head"`
	Safe    bool     `json:"safe" doc:"the head can be stopped now without harm"`
	Reasons []string `json:"reasons" doc:"reasons why the head must not be stopped now"`
	Notes   []string `json:"notes" doc:"additional information, no reason to wait"`
}

// RestoreReply is the result of a restore.
type RestoreReply struct {
	UUID       string    `json:"uuid" doc:"UUID of the cluster"`
	Head       string    `json:"head" doc:"name of the head"`
	Taken      time.Time `json:"taken" doc:"time of the backup, by the clock of the head on which the backup was made"`
	Nodes      int       `json:"nodes" doc:"number of restored nodes"`
	Missing    []string  `json:"missing" doc:"osimages to build again: the backup contains no images, and the head has no complete version"`
	Revoked    []string  `json:"revoked" doc:"names of the credentials in the backup: no head accepts these credentials any more, because they may have been revoked after the backup"`
	Warnings   []string  `json:"warnings,omitempty" doc:"effects of the restore on the disks of nodes"`
	Credential string    `json:"credential" doc:"new credential of the first administrator in PEM: CA, certificate and key"`
}

// InitReply is the result of luna cluster init.
type InitReply struct {
	UUID       string `json:"uuid" doc:"UUID of the cluster"`
	Head       string `json:"head" doc:"name of the head"`
	Credential string `json:"credential" doc:"credential of the first administrator in PEM: CA, certificate and key"`
}

// JoinRequest is the request of luna join.
type JoinRequest struct {
	Address string `json:"address" doc:"API of any member of the cluster, as host or host:port"`
	Token   string `json:"token" doc:"join token of luna head invite"`
}

// InviteRequest is the request of luna head invite.
type InviteRequest struct {
	TTL time.Duration `json:"ttl,omitempty" doc:"lifetime of the join token in nanoseconds; one hour if 0"`
}

// InviteReply is a join token.
type InviteReply struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// AdmitRequest is the request of a new head to a member, with a join token.
type AdmitRequest struct {
	InviteID  string         `json:"invite_id"`
	Secret    string         `json:"secret"`
	Name      string         `json:"name"`
	Address   netip.Addr     `json:"address"`
	Addresses []netip.Prefix `json:"addresses"`
	Ports     Ports          `json:"ports"`
	Version   string         `json:"version"`
	Protocol  int            `json:"protocol" doc:"version of the protocol between heads"`
	Time      time.Time      `json:"time" doc:"clock of the new head"`
	CSR       string         `json:"csr" doc:"certificate signing request in PEM"`
	Format    int            `json:"format,omitempty" doc:"newest Raft log format supported by the new head; 1 by default"`
	Witness   bool           `json:"witness,omitempty" doc:"the new head only votes, holds no images and serves no nodes"`
}

// Ports are the TCP ports of a head. Gossip also uses UDP.
type Ports struct {
	API    int `json:"api"`
	Raft   int `json:"raft"`
	Gossip int `json:"gossip"`
	HTTP   int `json:"http"`
}

// AdmitReply contains the certificate, the keys and the addresses for a new member.
type AdmitReply struct {
	Certificate string   `json:"certificate" doc:"certificate of the new head in PEM"`
	CA          string   `json:"ca" doc:"certificate of the CA in PEM"`
	GossipKey   []byte   `json:"gossip_key"`
	Cluster     string   `json:"cluster" doc:"UUID of the cluster"`
	Gossip      []string `json:"gossip" doc:"gossip addresses of members"`
	Index       uint64   `json:"index" doc:"index in the Raft log; the state at this index contains the new head"`
	Generation  uint64   `json:"generation,omitempty" doc:"number of restores and recoveries of the cluster"`
}

// ProtocolVersion is the version of the protocol between heads. Heads with different versions refuse each other
// with a clear error.
const ProtocolVersion = 1

// Fresh is the answer of the leader to ReadIndex: a head with the Raft log applied up to Index has the newest
// state.
type Fresh struct {
	Index uint64 `json:"index"`
}

// CA returns the CA certificate of the cluster in PEM. During a key rotation, a second certificate follows.
func (c *Client) CA(ctx context.Context) (string, error) {
	return fetch[string](ctx, c, "GET", "/v1/ca", nil)
}

// ConnectRequest is the request of luna head connect.
type ConnectRequest struct {
	Address netip.Addr `json:"address,omitzero" required:"false" doc:"new address at which the other heads reach the answering head"`
	Heads   []string   `json:"heads,omitempty" maxItems:"64" doc:"present addresses of other heads, as host or host:port of gossip"`
}

// ConnectReply is the answer to a ConnectRequest.
type ConnectReply struct {
	Warnings []string `json:"warnings" doc:"addresses without an answer, and heads that are still missing"`
}

// ConnectHeads tells the head behind the client its own new address, or the new addresses of other heads.
func (c *Client) ConnectHeads(ctx context.Context, r ConnectRequest) (ConnectReply, error) {
	return fetch[ConnectReply](ctx, c, "POST", PathConnect, r)
}
