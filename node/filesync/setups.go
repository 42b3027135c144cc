package filesync

import (
	"bytes"
	"errors"
	"net/netip"
	"reflect"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
)

// Setups has the files and accounts of many nodes. Equal files and equal lists of accounts appear once.
type Setups struct {
	Nodes    []NodeSetup      `json:"nodes" doc:"in the order of the selection"`
	Files    []SetupFile      `json:"files" doc:"rendered files, with their secrets"`
	Accounts [][]SetupAccount `json:"accounts" doc:"lists of accounts, with the hashes of their passwords"`
	Drafts   []SetupDraft     `json:"drafts,omitempty" doc:"drafts among the files"`
	Warnings []string         `json:"warnings,omitempty" doc:"about settings and drafts of these nodes that have failed on a canary"`
}

// SetupDraft is the draft of a file.
type SetupDraft struct {
	ID     inventory.ID `json:"id"`
	Name   string       `json:"name"`
	Path   string       `json:"path"`
	Reload string       `json:"reload,omitempty" doc:"command that a sync runs for the draft"`
}

// SetupFile is a file as a node gets it.
type SetupFile plan.File

// SetupAccount is an account as a node gets it.
type SetupAccount plan.Account

// NodeSetup describes how to reach a node, and what the node must have.
type NodeSetup struct {
	Name       string     `json:"name"`
	Hostname   string     `json:"hostname"`
	Address    netip.Addr `json:"address,omitzero" doc:"of BOOTIF, or else of the first interface with an address"`
	MACs       []string   `json:"macs,omitzero" doc:"the machine of the node has one of these MAC addresses; missing if the node has never had one"`
	HostKeys   []string   `json:"host_keys,omitempty" doc:"public SSH host keys that Luna derives for the node"`
	ImageKeys  bool       `json:"image_keys,omitempty" doc:"the node may have the host keys of its osimage, which only known_hosts can confirm"`
	Files      []int      `json:"files,omitempty" doc:"indexes in files"`
	Accounts   int        `json:"accounts" doc:"index in accounts"`
	Unrendered []string   `json:"unrendered,omitempty" doc:"paths of the files whose templates have failed"`
	Problems   []string   `json:"problems,omitempty" doc:"errors of these templates"`

	Drafts    []inventory.ID `json:"drafts,omitempty" doc:"that the node may try"`
	GroupSize int            `json:"group_size,omitempty" doc:"number of nodes in the group"`
	Check     string         `json:"check,omitempty" doc:"of the group"`

	Held map[string]string `json:"held,omitempty" doc:"reload commands of these templates, each with a path; the commands must not run"`

	Interfaces *Interfaces `json:"interfaces,omitempty" doc:"to compare with those of the node; missing if there is nothing to compare"`

	Receipt *Receipt `json:"receipt,omitempty" doc:"what to send to /v1/syncs after a complete sync; missing if the heads need no record"`
}

// maxSetups limits the different contents in one Setups, in bytes.
const maxSetups = 256 << 20

// Collect renders the setups of nodes.
func Collect(inv *inventory.Inventory, nodes []*inventory.Node) (Setups, error) {
	type attributes struct {
		path, link, owner, group, reload string
		mode                             uint32
		secret                           bool
	}
	all := Setups{Nodes: make([]NodeSetup, 0, len(nodes)), Files: []SetupFile{}, Accounts: [][]SetupAccount{}}
	renderer := templates.New(inv)
	indexes := map[attributes]map[string]int{}
	last := map[attributes]int{} // spares the hash of a long list that the previous node has too
	size := 0
	var accounts []plan.Account // the last list
	for _, n := range nodes {
		setup, problems := renderer.Setup(n)
		node := Locate(inv, n)
		node.Unrendered = setup.Unrendered
		node.Problems = problems
		node.Held = heldReloads(inv, n, setup.Unrendered)
		for _, f := range setup.Files {
			key := attributes{f.Path, f.Link, f.Owner, f.Group, f.Reload, f.Mode, f.Secret}
			i, ok := last[key]
			if !ok || !bytes.Equal(all.Files[i].Content, f.Content) {
				i, ok = indexes[key][string(f.Content)]
			}
			if !ok {
				size += len(f.Content)
				if size > maxSetups {
					return Setups{}, inventory.Errorf(inventory.KindInvalid, "node", "", "the nodes have more than %d MiB of different files: sync fewer nodes at a time", maxSetups>>20)
				}
				if indexes[key] == nil {
					indexes[key] = map[string]int{}
				}
				i = len(all.Files)
				all.Files = append(all.Files, SetupFile(f))
				indexes[key][string(f.Content)] = i
			}
			last[key] = i
			node.Files = append(node.Files, i)
		}
		if len(all.Accounts) == 0 || !reflect.DeepEqual(accounts, setup.Accounts) {
			list := make([]SetupAccount, len(setup.Accounts))
			for i, a := range setup.Accounts {
				list[i] = SetupAccount(a)
			}
			accounts = setup.Accounts
			all.Accounts = append(all.Accounts, list)
		}
		node.Accounts = len(all.Accounts) - 1
		all.Nodes = append(all.Nodes, node)
	}
	return all, nil
}

// heldReloads returns NodeSetup.Held.
func heldReloads(inv *inventory.Inventory, n *inventory.Node, unrendered []string) map[string]string {
	if len(unrendered) == 0 {
		return nil
	}
	held := map[string]string{}
	for _, f := range templates.FilesOf(inv, n) {
		if _, path := inventory.SplitFileName(f.Name); f.Reload != nil && slices.Contains(unrendered, path) {
			held[*f.Reload] = path
		}
	}
	return held
}

// WantedAddress returns the address for SSH that the inventory has for a node: that of the boot interface, or else the first one.
func WantedAddress(inv *inventory.Inventory, n *inventory.Node) (iface string, address netip.Addr) {
	for name, a := range inv.AddressesOf(n) {
		isBetter := iface == "" || name == inventory.BootIF && iface != name
		if name != inventory.BMC && isBetter {
			iface, address = name, a
		}
	}
	return iface, address
}

// PresentAddress returns the address that the interface of [WantedAddress] has now.
func PresentAddress(inv *inventory.Inventory, n *inventory.Node) netip.Addr {
	iface, wanted := WantedAddress(inv, n)
	return inv.PresentAddress(n, iface, wanted)
}

// Locate returns the present addresses, the host keys and the interfaces of a node.
func Locate(inv *inventory.Inventory, n *inventory.Node) NodeSetup {
	node := NodeSetup{Name: n.Name, Hostname: inv.Hostname(n), MACs: macsOf(inv, n), Interfaces: interfacesOf(inv, n)}
	identity, derived := inv.Identity(n)
	for _, key := range identity.HostKeys {
		node.HostKeys = append(node.HostKeys, key.Public)
	}
	node.Address = PresentAddress(inv, n)
	node.ImageKeys = !derived
	if g, ok := inv.GroupByID(n.Group); ok && g.Check != nil {
		node.Check = *g.Check
	}
	return node
}

var errIncomplete = errors.New("the answer of the head is incomplete")

// setup returns what a node must have.
func (s Setups) setup(n NodeSetup) (plan.Setup, error) {
	outside := func(i int) bool { return i < 0 || i >= len(s.Files) }
	if slices.ContainsFunc(n.Files, outside) || n.Accounts < 0 || n.Accounts >= len(s.Accounts) {
		return plan.Setup{}, errIncomplete
	}
	setup := plan.Setup{Unrendered: n.Unrendered}
	for _, i := range n.Files {
		setup.Files = append(setup.Files, plan.File(s.Files[i]))
	}
	for _, a := range s.Accounts[n.Accounts] {
		setup.Accounts = append(setup.Accounts, plan.Account(a))
	}
	return setup, nil
}
