// Package outdated tells whether a running node needs a sync or a restart, and which logged changes have caused that. It computes
// digests of what the heads would send to a node: boot script, plan, files and accounts.
// It knows no list of settings. A field counts if it changes one of these results.
//
// The heads store the digests of each boot (inventory.Sent), so Options, Plan and Files must have the same values in later releases.
// Otherwise an upgrade would make all nodes look out of date.
package outdated

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan/kernopts"
)

// Settings has the digests for one state of the settings. All methods are safe for concurrent use.
type Settings struct {
	inv       *inventory.Inventory
	nodes     inventory.Revision
	revisions []inventory.Revision // of the other sources
	key       []byte
	files     *templates.Renderer
	ownFiles  *templates.Renderer // without lists of nodes

	standIns standIns
	system   *sync.Map // ID of a node to its systemDigests
	fileSums *sync.Map // ID of a node to its fileSum
	own      sync.Map  // ID of a node to Digests.Own
	groups   sync.Map  // ID of a group to the result of Group
}

// sources are the types of objects on which the digests depend.
var sources = append(templates.Sources[:], "bmcsetup")

// last keeps the Settings until one of the sources changes. Boots, lists, status and rollouts share it, because the digests for ten
// thousand nodes take about a second.
var last struct {
	sync.Mutex
	*Settings
	seen *inventory.Inventory // by the last call. Its journal reaches further than that of Settings.inv
}

// Of returns the Settings of an inventory, with its promoted files.
func Of(inv *inventory.Inventory) *Settings {
	inv = inv.Promoted()
	last.Lock()
	defer last.Unlock()
	earlier, before := last.Settings, last.seen
	last.seen = inv
	if earlier != nil && earlier.nodes == inv.Revision("node") && slices.Equal(earlier.revisions, revisionsOf(inv)) {
		return earlier
	}
	last.Settings = newSettings(inv)
	if earlier != nil && slices.Equal(earlier.revisions, last.revisions) {
		last.inherit(earlier, templates.ReachOf(before, inv))
	}
	return last.Settings
}

// Trying is [Of] for a canary that gets drafts of files. No cache keeps these Settings.
func Trying(inv *inventory.Inventory, drafts []inventory.ID) *Settings {
	if len(drafts) == 0 {
		return Of(inv)
	}
	return newSettings(inv.Trying(drafts))
}

// Release frees the last Settings after a change of many nodes, because they hold a whole earlier inventory.
func Release(inv *inventory.Inventory) {
	last.Lock()
	defer last.Unlock()
	if last.seen != nil && templates.ManyNodesDiffer(last.seen, inv) {
		last.Settings = nil
		last.seen = nil
	}
}

// inherit keeps the results that a change of nodes has not affected. Each result belongs to one form of its node.
func (s *Settings) inherit(earlier *Settings, reach templates.Reach) {
	s.system = earlier.system // the system of a node does not depend on other nodes
	if !reach.All {
		s.fileSums = earlier.fileSums
	}
	if reach.IsEmpty() {
		s.files = earlier.files // with its lists of nodes
	}
}

func newSettings(inv *inventory.Inventory) *Settings {
	s := &Settings{inv: inv, nodes: inv.Revision("node"), revisions: revisionsOf(inv), files: templates.New(inv), ownFiles: templates.WithoutNodes(inv)}
	s.system = new(sync.Map)
	s.fileSums = new(sync.Map)
	if c, ok := inv.Cluster(); ok {
		s.key = c.Secrets.NodeKey()
	}
	return s
}

func revisionsOf(inv *inventory.Inventory) (all []inventory.Revision) {
	for _, object := range sources {
		if object != "node" {
			all = append(all, inv.Revision(object))
		}
	}
	return all
}

// Record returns the record that a node receives its boot script or its plan now. A boot script does not wait for the files.
func Record(inv *inventory.Inventory, n *inventory.Node, part string, now time.Time) inventory.SentRecord {
	s := Trying(inv, inv.HeldFiles(n))
	r := inventory.SentRecord{Node: n.ID, Part: part, Boot: inv.FinishedBoots(n.ID), At: now.UTC(), Digests: s.System(n)}
	r.Machine = inv.StoredStatus(n.ID).Machine
	r.Shared = s.Shared(n)
	r.Own = s.Own(n)
	if part == inventory.SentPlan {
		r.Files = s.Files(n)
		r.Addresses = sentAddresses(inv, n)
	} else {
		r.Version = history.NewTarget(inv).Of(n)
	}
	return r
}

// sentAddresses returns the addresses in the plan of a node.
func sentAddresses(inv *inventory.Inventory, n *inventory.Node) (all []inventory.SentAddress) {
	for iface, a := range inv.AddressesOf(n) {
		if iface != inventory.BMC || a == boot.BMCAddress(inv, n) {
			all = append(all, inventory.SentAddress{Interface: iface, Addr: a})
		}
	}
	return all
}

// System returns Options and Plan, the digests of the settings that only an installation can change. They leave out how the node
// fetches its image, and the settings of its BMC: the running system does not depend on them.
func (s *Settings) System(n *inventory.Node) inventory.Digests {
	if known, ok := s.system.Load(n.ID); ok && known.(systemDigests).node == n {
		return known.(systemDigests).Digests
	}
	o := boot.OutlineOf(s.inv, n)
	namesHeads := func(option string) bool {
		return strings.HasPrefix(option, "luna.url=") || strings.HasPrefix(option, "luna.heads=")
	}
	p := o.Plan
	p.Group = ""
	p.OSImage = ""
	p.Heads = nil
	p.HTTPS = false
	p.TorrentIF = ""
	p.TorrentHeads = nil
	p.BMC = nil
	d := inventory.Digests{Options: s.sum(slices.DeleteFunc(kernopts.Split(o.Args), namesHeads)), Plan: s.sum(p)}
	s.system.Store(n.ID, systemDigests{n, d})
	return d
}

// systemDigests is a result of System for one form of a node.
type systemDigests struct {
	node *inventory.Node
	inventory.Digests
}

// Files returns the digest of the files and accounts.
func (s *Settings) Files(n *inventory.Node) string {
	sum, isKnown := s.knownFiles(n)
	if !isKnown {
		sum = s.sum(s.files.Digest(n))
		s.fileSums.Store(n.ID, fileSum{n, sum})
	}
	return sum
}

// fileSum is a result of Files for one form of a node.
type fileSum struct {
	node *inventory.Node
	sum  string
}

func (s *Settings) knownFiles(n *inventory.Node) (sum string, isKnown bool) {
	stored, _ := s.fileSums.Load(n.ID)
	known, _ := stored.(fileSum)
	return known.sum, known.node == n
}

// Own returns the digest of everything that a node gets, apart from the lists of nodes in its files.
func (s *Settings) Own(n *inventory.Node) string {
	return remember(&s.own, n.ID, func() string {
		o := boot.OutlineOf(s.inv, n)
		return s.sum(o.Script(), o.Plan, s.ownFiles.Digest(n))
	})
}

// patience limits the time for the files of many nodes. A template can need seconds for each node.
const patience = 5 * time.Second

// Group returns the digest of everything that the nodes of a group get, or "" if their templates are too slow.
func (s *Settings) Group(group inventory.ID) string {
	return remember(&s.groups, group, func() string {
		var all []string
		deadline := time.Now().Add(patience)
		for n := range s.inv.NodesOf(group) {
			if time.Now().After(deadline) {
				return ""
			}
			all = append(all, s.Own(n), s.Files(n))
		}
		return s.sum(all)
	})
}

// OnlyListChanged reports whether the log shows no other change of the settings after an entry than added and deleted nodes.
func OnlyListChanged(inv *inventory.Inventory, after uint64) bool {
	changesSetting := func(c inventory.Change) bool {
		addsOrDeletesNode := c.Object == "node" && (c.Before == nil || c.After == nil)
		return slices.Contains(sources, c.Object) && !addsOrDeletesNode && c.Stage != inventory.Drafted
	}
	for e := range inv.Entries() {
		if e.ID <= after {
			return true
		}
		isAboutVersions := e.Verb == "publish-version" || e.Verb == "promote-version" || e.Verb == "roll-back"
		if !isAboutVersions && (e.Forgotten || slices.ContainsFunc(e.Changes, changesSetting)) {
			return false
		}
	}
	return false // the log no longer has the entry
}

// sum has a secret key, so that an operator cannot guess a secret file from a digest.
func (s *Settings) sum(parts ...any) string {
	h := hmac.New(sha256.New, s.key)
	_ = json.NewEncoder(h).Encode(parts) // plans have a JSON form
	return hex.EncodeToString(h.Sum(nil)[:8])
}

func remember[K comparable, V any](known *sync.Map, key K, compute func() V) V {
	if v, ok := known.Load(key); ok {
		return v.(V)
	}
	v := compute()
	known.Store(key, v)
	return v
}
