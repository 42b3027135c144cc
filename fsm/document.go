package fsm

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// document applies an inventory.Document in steps, because only the final state must be valid. For example, two nodes
// can exchange their addresses. First, deleted objects and replaced addresses are released. Next, objects are added and
// changed, in the order of their references. Then the addresses in the document are claimed. Free addresses are
// assigned last.
type document struct {
	tx     *inventory.Tx
	doc    inventory.Document
	mode   inventory.Mode
	force  bool                    // see inventory.Apply
	added  map[inventory.ID]bool   // the objects that the document adds
	groups map[inventory.ID]bool   // the groups whose nodes may need new addresses
	pruned []netip.Prefix          // the prefixes of deleted networks, until their addresses are free
	former hostParts               // the former addresses of interfaces with a new network
	family map[inventory.ID]string // the former prefixes of networks that change between IPv4 and IPv6
	sorted sortedNodes
}

// sortedNodes has the nodes of a document in the order of their names. Several steps read all nodes, and lookups in a large
// map would miss the cache of the CPU in each step.
type sortedNodes struct {
	names   []string
	patches []inventory.Patch[inventory.NodeSpec]
}

func sortNodes(nodes inventory.Objects[inventory.NodeSpec]) sortedNodes {
	s := sortedNodes{nodes.Names(), make([]inventory.Patch[inventory.NodeSpec], len(nodes))}
	for i, name := range s.names {
		s.patches[i] = nodes[name]
	}
	return s
}

func (s sortedNodes) all(yield func(string, inventory.Patch[inventory.NodeSpec]) bool) {
	for i, name := range s.names {
		if !yield(name, s.patches[i]) {
			return
		}
	}
}

// names returns the sorted names of the objects of a type. The caller must not change the result.
func (d *document) names(object string) []string {
	if object == "node" {
		return d.sorted.names
	}
	return d.doc.Names(object)
}

// applyDocument applies a document. The result is a list with the automatic name of a new node, or nil.
func applyDocument(tx *inventory.Tx, c inventory.Apply) (any, error) {
	d := &document{
		tx: tx, doc: c.Document, mode: c.Mode, force: c.Force, added: map[inventory.ID]bool{}, groups: map[inventory.ID]bool{},
		former: hostParts{}, family: map[inventory.ID]string{}, sorted: sortNodes(c.Document.Nodes),
	}
	if err := d.checkExistence(); err != nil {
		return nil, err
	}
	if c.Mode == inventory.ModeDelete || c.Mode == inventory.ModeAbsent {
		return nil, d.delete()
	}
	name, err := d.nameNode()
	if err != nil {
		return nil, err
	}
	a, setup := &documentAddresses{document: d, moved: map[string]hostPart{}}, documentSetup{d}
	for _, step := range []func() error{
		d.cluster, d.prune, a.free, d.networks, d.osimages, d.bmcsetups, d.netboots, d.setGroups, d.switches, d.otherdevs, d.nodes,
		a.freeMoved, d.shareBMCs, a.claimAll, a.setRanges, a.assign, d.pruneGroups, setup.accounts, setup.files,
		d.checkFrontend, d.checkSharedBMCs, d.checkDevices, d.checkFamilies,
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if c.Mode == inventory.ModePrune { // objects can refer to objects that are deleted
		if err := Check(&tx.Inventory); err != nil {
			return nil, inventory.Errorf(inventory.KindRefused, "document", "", "the input cannot be applied: %v", err)
		}
	}
	return name, nil
}

// checkExistence returns an error if the mode requires an existing object and the object is missing, or the reverse.
func (d *document) checkExistence() error {
	for _, s := range inventory.Sections {
		for _, name := range d.names(s.Object) {
			exists := name != "" && d.tx.Named(s.Object, name) != nil
			switch {
			case name == "" && (s.Object != "node" || d.mode != inventory.ModeAdd):
				return inventory.Errorf(inventory.KindInvalid, s.Object, name, "a name for the %s is needed", s.Object)
			case exists && d.mode == inventory.ModeAdd:
				return inventory.Exists(s.Object, name)
			case !exists && (d.mode == inventory.ModeChange || d.mode == inventory.ModeDelete):
				return inventory.NotFound(s.Object, name)
			}
		}
	}
	return nil
}

// nameNode assigns the next automatic name to a node without a name, and returns a list with the name.
func (d *document) nameNode() (any, error) {
	p, ok := d.doc.Nodes[""]
	if !ok {
		return nil, nil
	}
	c, _ := d.tx.Cluster()
	name := fmt.Sprintf("%s%0*d", c.NodePrefix, c.NodeDigits, d.tx.TopNumber(c.NodePrefix)+1)
	d.doc.Nodes = maps.Clone(d.doc.Nodes)
	delete(d.doc.Nodes, "")
	d.doc.Nodes[name] = p
	d.sorted = sortNodes(d.doc.Nodes)
	return []string{name}, checkAutomaticName(name)
}

// delete deletes the objects of the document. An object is deleted before the objects in its references.
func (d *document) delete() error {
	for _, s := range slices.Backward(inventory.Sections) {
		for _, name := range d.names(s.Object) {
			o := d.tx.Named(s.Object, name)
			if o == nil {
				continue
			}
			if n, ok := o.(*inventory.Node); ok {
				if err := d.checkGuestsDeleted(n); err != nil {
					return err
				}
			}
			users := usersOf(&d.tx.Inventory, o)
			if n, ok := o.(*inventory.Network); ok && !n.Range.IsZero() && d.mode == inventory.ModeDelete {
				users = append([]string{"[cluster/general]"}, users...) // makedhcp made the range
			}
			if len(users) > 0 {
				return inUse(s.Object, name, users)
			}
			remove(d.tx, o)
		}
	}
	return nil
}

// prune deletes the objects missing in the document. pruneGroups deletes groups later, because nodes keep their
// addresses when they leave a group.
func (d *document) prune() error {
	if d.mode != inventory.ModePrune {
		return nil
	}
	for _, s := range slices.Backward(inventory.Sections) {
		if s.Object == "group" {
			continue
		}
		for _, o := range d.unnamed(s.Object) {
			if n, ok := o.(*inventory.Network); ok {
				d.pruned = append(d.pruned, n.Prefix)
			}
			remove(d.tx, o)
		}
	}
	return nil
}

func (d *document) pruneGroups() error {
	if d.mode != inventory.ModePrune {
		return nil
	}
	for _, o := range d.unnamed("group") {
		if users := usersOf(&d.tx.Inventory, o); len(users) > 0 {
			return inUse("group", o.(*inventory.Group).Name, users)
		}
		remove(d.tx, o)
	}
	return nil
}

// unnamed returns the objects of a type that are missing in the document.
func (d *document) unnamed(object string) []any {
	named := map[string]bool{}
	for _, name := range d.names(object) {
		named[name] = true
	}
	var list []any
	for o := range d.tx.All(object) {
		if _, _, name := inventory.Identify(o); !named[name] {
			list = append(list, o)
		}
	}
	return list
}

func (d *document) cluster() error {
	if d.doc.Cluster == nil {
		return nil
	}
	old, _ := d.tx.Cluster()
	c := *old
	d.doc.Cluster.Into(&c.ClusterSettings)
	if c.TorrentListenPortMin > c.TorrentListenPortMax {
		return inventory.Errorf(inventory.KindInvalid, "cluster", "general", "torrent_listen_port_min %d is above torrent_listen_port_max %d", c.TorrentListenPortMin, c.TorrentListenPortMax)
	}
	d.tx.Put(&c)
	if c.Replicas != old.Replicas {
		updateReady(d.tx)
	}
	return nil
}

// checkFrontend returns an error if a new frontend address is in use. The check runs after every object has an address.
func (d *document) checkFrontend() error {
	if d.doc.Cluster == nil || !d.doc.Cluster.Has("frontend_address") {
		return nil
	}
	a := d.doc.Cluster.Value.FrontendAddress
	refuse := func(by string) error {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", "the frontend address cannot be %s: it is taken by %s", a, by)
	}
	if o, ok := d.tx.Owner(a); ok && o.Type == inventory.OwnerNode {
		return refuse(ownerName(&d.tx.Inventory, o))
	}
	if n, ok := d.tx.NetworkOf(a); ok && n.Range.Contains(a) {
		return refuse("the DHCP range of network '" + n.Name + "'")
	}
	return nil
}

// checkDevices returns an error if a BMC or an otherdev of the document has the MAC address of another device.
func (d *document) checkDevices() error {
	for name, p := range d.sorted.all {
		if err := checkDevice(&d.tx.Inventory, p.Value.BMCMAC); err != nil {
			return inventory.Errorf(inventory.KindRefused, "node", name, "%v", err)
		}
	}
	for _, name := range d.names("otherdev") {
		if err := checkDevice(&d.tx.Inventory, d.doc.OtherDevs[name].Value.MAC); err != nil {
			return inventory.Errorf(inventory.KindRefused, "otherdev", name, "%v", err)
		}
	}
	return nil
}

// refer returns the ID of a named object, or 0 if the name is empty.
func refer(tx *inventory.Tx, object, name string) (inventory.ID, error) {
	if name == "" {
		return 0, nil
	}
	o := tx.Named(object, name)
	if o == nil {
		return 0, inventory.NotFound(object, name)
	}
	_, id, _ := inventory.Identify(o)
	return id, nil
}

// referOptional is refer for an optional reference.
func referOptional(tx *inventory.Tx, object string, name *string) (inventory.ID, error) {
	if name == nil {
		return 0, nil
	}
	return refer(tx, object, *name)
}

// add returns the ID of a new object. add returns an error if the document lacks a required field.
func add[T any](d *document, object, name string, p inventory.Patch[T], required ...string) (inventory.ID, error) {
	for _, field := range required {
		if !p.Has(field) {
			return 0, inventory.Errorf(inventory.KindInvalid, object, name, "%s '%s' is new: its %s is needed", object, name, field)
		}
	}
	if err := checkDNSName(d.tx, object, name); err != nil {
		return 0, err
	}
	id := d.tx.NewID()
	d.added[id] = true
	return id, nil
}
