package api

import (
	"context"
	"net/url"
	"time"

	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// BriefStates is like [Client.States], but quicker, because the head can leave out the field Settings.
func (c *Client) BriefStates(ctx context.Context, names string) ([]state.NodeState, error) {
	return fetch[[]state.NodeState](ctx, c, "GET", "/v1/states?brief=true&names="+url.QueryEscape(names), nil)
}

// NodeNames has the words of a selection of nodes, for the completion in a shell.
type NodeNames struct {
	Names []string `json:"names"`
	Tags  []string `json:"tags" doc:"each tag that a node has"`
}

// NodeNames returns the names and the tags of all nodes.
func (c *Client) NodeNames(ctx context.Context) (NodeNames, error) {
	return fetch[NodeNames](ctx, c, "GET", "/v1/node-names", nil)
}

// NodeHardware is the hardware that the installer of a node has reported last.
type NodeHardware struct {
	Since time.Time `json:"since" doc:"time of the first report with this hardware"`
	plan.Hardware
}

// Hardware compares the hardware of the selected nodes with their groups. An empty selection means all nodes.
func (c *Client) Hardware(ctx context.Context, names string) ([]hardware.GroupHardware, error) {
	return fetch[[]hardware.GroupHardware](ctx, c, "GET", "/v1/hardware?"+url.Values{"names": {names}}.Encode(), nil)
}

// Reinstall has the options of a reinstallation.
type Reinstall struct {
	Wipe           bool   `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node, and may choose among disks that match; needs the role admin"`
	ErasePreserved bool   `json:"erase_kept,omitempty" doc:"the next installation erases the preserved file systems; needs the role admin"`
	Cancel         bool   `json:"cancel,omitempty" doc:"cancel an earlier request"`
	Erase          string `json:"erase,omitempty" doc:"mount points of single preserved file systems that the next installation erases, with commas between them; needs the role admin"`
	Adopt          bool   `json:"adopt,omitempty" doc:"the next installation treats the partitions that Luna has created for another node or cluster as its own; needs the role admin"`

	EraseOthers bool `json:"erase_others,omitempty" doc:"with wipe: the next installation also erases the preserved file systems of other nodes and clusters, but not those of the node; needs the role admin"`
}

// Adoption is the body of a request for an adoption, which has no options.
type Adoption struct{}

// NodeDisks is the state of the disk layout of a node.
type NodeDisks struct {
	State          string `json:"state" enum:"installed,install,reinstall,scratch" doc:"installed: the node boots from its disk; install: the heads know no finished installation on this machine; reinstall: an administrator has requested an installation; scratch: the root is in memory"`
	Wipe           bool   `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node"`
	ErasePreserved bool   `json:"erase_kept,omitempty" doc:"the next installation erases the preserved file systems"`
	Erase          string `json:"erase,omitempty" doc:"mount points of single preserved file systems that the next installation erases, with commas between them"`
	Adopt          bool   `json:"adopt,omitempty" doc:"the next boot adopts the partitions that Luna has created for another node or cluster"`

	EraseOthers bool `json:"erase_others,omitempty" doc:"the next installation erases the preserved file systems of other nodes and clusters"`
}

// The values of NodeDisks.State.
const (
	DisksInstalled = "installed"
	DisksInstall   = "install"
	DisksReinstall = "reinstall"
	DisksScratch   = "scratch"
)

// ArmedNodes are nodes whose next boot erases data.
type ArmedNodes struct {
	Nodes  []string `json:"nodes" doc:"names of the nodes"`
	Erases string   `json:"erases" doc:"what the next boot erases"`
}

// AdoptDisks gives nodes the data that Luna has written to their disks for another node or cluster. nodes is a selection.
func (c *Client) AdoptDisks(ctx context.Context, nodes string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/nodes/"+url.PathEscape(nodes)+"/adopt", Adoption{})
}

// Reinstall lets nodes install their disk layout at their next boot. nodes is a selection.
func (c *Client) Reinstall(ctx context.Context, nodes string, r Reinstall) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/nodes/"+url.PathEscape(nodes)+"/reinstall", r)
}
