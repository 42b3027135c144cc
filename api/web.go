package api

import (
	"context"
	"net/netip"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/hardware"
	"github.com/clustervision/luna/node/state"
)

// WebLink is a link to the web page of a head.
type WebLink struct {
	URL         string    `json:"url" doc:"address of the page with the key; every head accepts the key"`
	Expires     time.Time `json:"expires"`
	Fingerprint string    `json:"fingerprint,omitempty" doc:"SHA-256 of the head's certificate, if browsers cannot verify the certificate"`
}

// Overview has the states of all nodes in a compact form, because the web page loads the states every two seconds.
type Overview struct {
	Head    string            `json:"head" doc:"name of the answering head"`
	Time    time.Time         `json:"time" doc:"clock of the answering head"`
	Total   int               `json:"total" doc:"number of nodes"`
	Counts  map[string]int    `json:"counts" doc:"number of nodes in each state"`
	Rows    []OverviewRow     `json:"rows"`
	Booting int               `json:"booting" doc:"nodes that boot, have a problem, or have finished their boot in the last 15 minutes"`
	Stages  map[string]int    `json:"stages" doc:"number of these nodes by their last stage; node.up for a finished boot"`
	Slowest []state.NodeState `json:"slowest" doc:"booting nodes that have been booting for the longest time, at most 20"`

	Groups []GroupProgress `json:"groups,omitempty" doc:"progress towards the target versions"`
}

// OverviewRow has the nodes of a group, a tag or a switch.
type OverviewRow struct {
	Name   string   `json:"name" doc:"name of the group, the tag or the switch; empty for nodes without a tag or a switch"`
	Nodes  []string `json:"nodes"`
	States string   `json:"states" doc:"a letter for each node: f failed, l looping, s stalled, d down, b booting, v service, e netboot, n new, o off, i booted, u up, m in maintenance"`
}

// WebLink creates a link to the web page.
func (c *Client) WebLink(ctx context.Context) (WebLink, error) {
	return fetch[WebLink](ctx, c, "POST", "/v1/web-links", nil)
}

// GroupProgress counts the nodes of a group on their way to the target version. A node is in at most one counter besides Nodes.
type GroupProgress struct {
	Group    string   `json:"group"`
	Target   []string `json:"wanted" doc:"target image versions; several if nodes are pinned"`
	Nodes    int      `json:"nodes" doc:"all nodes of the group"`
	Current  int      `json:"current" doc:"nodes that have booted their target version, and are not known to lack a setting"`
	Booting  int      `json:"booting" doc:"nodes that boot, or start their system"`
	Outdated int      `json:"outdated" doc:"nodes that have booted another version, or lack a setting"`
	Problems int      `json:"problems" doc:"failed, looping, stalled and down nodes"`
}

// NodeOverview has the hardware and the files of a node, for the web page.
type NodeOverview struct {
	Hardware   []hardware.Fact          `json:"hardware,omitempty" doc:"missing before the first report of the node"`
	Comparison []hardware.GroupHardware `json:"comparison,omitempty" doc:"one element, with the differences of the node from its group"`
	Files      []FileInfo               `json:"files"`
}

// NodeTable is one page of the table of nodes. The head filters and sorts, so the answer stays small in a cluster of any size.
type NodeTable struct {
	Total    int            `json:"total" doc:"number of all nodes"`
	Matching int            `json:"matching" doc:"number of nodes that pass the filters"`
	Page     int            `json:"page" doc:"number of this page; the last page if the requested one does not exist"`
	Pages    int            `json:"pages" doc:"number of pages, at least 1"`
	Counts   map[string]int `json:"counts" doc:"number of nodes in each state that pass the other filters"`
	Groups   []string       `json:"groups" doc:"groups that have nodes"`
	OSImages []string       `json:"osimages" doc:"osimages of these groups"`
	Tags     []string       `json:"tags" doc:"tags that nodes have"`
	Rows     []NodeRow      `json:"rows" doc:"at most 100 nodes"`
}

// NodeRow is a node in a [NodeTable].
type NodeRow struct {
	Name      string           `json:"name"`
	State     string           `json:"state" doc:"as in /v1/states, or maintenance"`
	Group     string           `json:"group"`
	OSImage   string           `json:"osimage"`
	Version   string           `json:"version,omitempty" doc:"image version of the last boot; for a local boot, the installed version"`
	Outdated  bool             `json:"outdated,omitempty" doc:"the node does not run its target version"`
	Addresses []NodeRowAddress `json:"addresses,omitempty" doc:"those of BOOTIF first, and those of the BMC last"`
	MACs      []inventory.MAC  `json:"macs,omitempty" doc:"the fields mac and other_macs of the node"`

	Tags        []string `json:"tags,omitempty"`
	Comment     string   `json:"comment,omitempty"`
	Maintenance string   `json:"maintenance,omitempty" doc:"reason why the node is out of service"`
}

// NodeRowAddress is an IP address in a [NodeRow].
type NodeRowAddress struct {
	Interface string     `json:"interface"`
	Address   netip.Addr `json:"address"`
}
