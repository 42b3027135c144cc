package api

import (
	"context"
	"encoding/json"
	"io"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// Deployment has the present and the target version of a node, and the ways to restart the node.
type Deployment struct {
	State      state.NodeState  `json:"state"`
	Target     string           `json:"wanted,omitempty" doc:"image version for a redeployment of the node"`
	Refusal    string           `json:"refusal,omitempty" doc:"reason why the node cannot boot its osimage"`
	Rollback   string           `json:"rollback,omitempty" doc:"command that replaces the target version with an earlier version"`
	LocalBoot  bool             `json:"localboot,omitempty" doc:"the node boots from its own disk"`
	Installed  bool             `json:"installed,omitempty" doc:"the node has root=disk and a finished installation"`
	Reinstall  bool             `json:"reinstall,omitempty" doc:"an administrator has requested a reinstallation"`
	Erases     string           `json:"erases,omitempty" doc:"what the next boot erases, as in the field armed of the status"`
	Service    bool             `json:"service,omitempty" doc:"the node starts a shell or a netboot entry instead of an installation"`
	Netboot    string           `json:"netboot,omitempty" doc:"netboot entry that the node runs, or starts at its next boot"`
	BMC        bool             `json:"bmc,omitempty" doc:"Luna has an address and a login for the BMC of the node"`
	MAC        string           `json:"mac,omitempty"`
	MACs       []string         `json:"macs,omitzero" doc:"the machine of the node has one of these MAC addresses; missing if the node has never had one"`
	Hostname   string           `json:"hostname"`
	Address    netip.Addr       `json:"address,omitzero" doc:"address for SSH after the next boot"`
	OldAddress netip.Addr       `json:"old_address,omitzero" doc:"address for SSH until the next boot, if it is another one"`
	HostKeys   []string         `json:"host_keys,omitempty" doc:"public SSH host keys that Luna derives for the node"`
	ImageKeys  bool             `json:"image_keys,omitempty" doc:"the node may have the host keys of its osimage"`
	Standing   *canary.Standing `json:"standing,omitempty" doc:"results of earlier rollouts"`
	Check      string           `json:"check,omitempty" doc:"of the group"`
	IsAdmin    bool             `json:"admin,omitempty" doc:"the caller may try a draft"`

	Interfaces *filesync.Interfaces `json:"interfaces,omitempty" doc:"to compare with those of the node; missing if there is nothing to compare"`
}

// Kexec has the values of the boot script for a node that starts its kernel by kexec.
type Kexec struct {
	Version     string `json:"version" doc:"image version with the kernel and the initrd"`
	Args        string `json:"args" doc:"kernel command line"`
	SmallInitrd bool   `json:"small_initrd,omitempty" doc:"the node can start with the small initrd for its network card"`
	Token       []byte `json:"token" doc:"cpio archive with the boot token, which comes before the initrd"`
}

// Restart is a restart of a node by its own operating system.
type Restart struct {
	Reported time.Time `json:"reported,omitzero" doc:"field of the state of the node before the restart. If the node has reported since then, nothing is recorded"`
	Kexec    string    `json:"kexec,omitempty" doc:"image version whose kernel starts by kexec; empty for a restart through the firmware"`
}

// Deployments describes the selected nodes for a redeployment. With kexec, the caller needs the role for [Client.Kexec].
func (c *Client) Deployments(ctx context.Context, nodes string, kexec bool, drafts canary.Drafts) ([]Deployment, error) {
	text, _ := json.Marshal(drafts) //nolint:errchkjson // a map of texts
	query := url.Values{"kexec": {strconv.FormatBool(kexec)}, "drafts": {string(text)}}
	return fetch[[]Deployment](ctx, c, "GET", p("/v1/nodes/%s/deployment", nodes)+"?"+query.Encode(), nil)
}

// Kexec returns the kernel command line and the boot token of a node.
func (c *Client) Kexec(ctx context.Context, node string) (Kexec, error) {
	return fetch[Kexec](ctx, c, "GET", p("/v1/nodes/%s/kexec", node), nil)
}

// RecordRestart tells the heads that a restart of a node is intended.
func (c *Client) RecordRestart(ctx context.Context, node string, r Restart) error {
	return c.do(ctx, "POST", p("/v1/nodes/%s/restarts", node), r, nil)
}

// BootFile returns the "kernel" or the "initrd" of a version. With a known card, the initrd is the small initrd.
func (c *Client) BootFile(ctx context.Context, version, file, card string) ([]byte, error) {
	resp, err := c.send(ctx, "GET", p("/v1/versions/%s/boot/%s", version, file)+"?"+url.Values{"card": {card}}.Encode(), nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, inventory.Errorf(inventory.KindUnavailable, "", "", "the answer of %s broke off: %v", c.Base, err)
	}
	return content, nil
}

// Turns records the results of a rollout, and asks which nodes may restart.
func (c *Client) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	return fetch[canary.Turns](ctx, c, "POST", "/v1/turns", r)
}

// Busy returns the selected nodes on which a rollout works.
func (c *Client) Busy(ctx context.Context, nodes string) ([]string, error) {
	return fetch[[]string](ctx, c, "GET", p("/v1/turns/%s", nodes), nil)
}
