package fsm

import (
	"cmp"
	"slices"

	"github.com/clustervision/luna/inventory"
)

func initCluster(tx *inventory.Tx, c inventory.InitCluster) error {
	if _, ok := tx.Cluster(); ok {
		return inventory.Exists("cluster", "general")
	}
	cluster, head := c.Cluster, c.Head
	inventory.Whole(c.Cluster.ClusterSettings).Into(&cluster.ClusterSettings) // shortens paths
	head.ID = tx.NewID()
	tx.Put(&cluster)
	tx.Put(&head)
	if c.Credential != nil {
		issueCredential(tx, *c.Credential)
	}
	return nil
}

func setUpCluster(tx *inventory.Tx, c inventory.SetUpCluster) error {
	old, _ := tx.Cluster()
	if !old.Deleted {
		return inventory.Exists("cluster", "general")
	}
	n := *old
	n.ClusterSettings = c.Cluster.ClusterSettings
	inventory.Whole(n.ClusterSettings).Into(&n.ClusterSettings)
	n.Deleted = false
	tx.Put(&n)
	revokeAll(tx) // people who had access to the deleted cluster have no access to the new one
	if c.Credential != nil {
		issueCredential(tx, *c.Credential)
	}
	return nil
}

// deleteCluster deletes every object of the inventory. Heads, secrets, credentials and the log stay, because an
// administrator can undo the deletion.
func deleteCluster(tx *inventory.Tx, c inventory.DeleteCluster) error {
	if left := objects(&tx.Inventory); len(left) > 0 && !c.Force {
		return inUse("cluster", "general", left)
	}
	for _, s := range slices.Backward(inventory.Sections) {
		for _, o := range slices.Collect(tx.All(s.Object)) {
			remove(tx, o)
		}
	}
	forgetMachines(tx)
	old, _ := tx.Cluster()
	n := *old
	n.Deleted = true
	tx.Put(&n)
	return nil
}

// remove deletes an object with the addresses, the files and the data of the object.
func remove(tx *inventory.Tx, o any) {
	files, _ := filesOf(&tx.Inventory, o)
	for _, f := range files {
		tx.Delete(f)
	}
	releaseAll(tx, o)
	deleteObject(tx, o, true)
}

// objects returns every object of the cluster as "[type/name]".
func objects(inv *inventory.Inventory) []string {
	var all []string
	for _, s := range inventory.Sections {
		for o := range inv.All(s.Object) {
			_, _, name := inventory.Identify(o)
			all = append(all, "["+s.Object+"/"+name+"]")
		}
	}
	return all
}

// usersOf returns the objects with a reference to o as "[type/name]".
func usersOf(inv *inventory.Inventory, o any) []string {
	var users []string
	put := func(object, name string, uses bool) {
		if uses {
			users = append(users, "["+object+"/"+name+"]")
		}
	}
	switch o := o.(type) {
	case *inventory.Network:
		for g := range inv.Groups() {
			put("group", g.Name, g.Domain == o.ID || slices.ContainsFunc(g.Interfaces, func(i inventory.Interface) bool {
				return i.Network4 == o.ID || i.Network6 == o.ID
			}))
		}
		for s := range inv.Switches() {
			put("switch", s.Name, s.Network == o.ID)
		}
		for d := range inv.OtherDevs() {
			put("otherdev", d.Name, d.Connected[o.ID].IsValid())
		}
	case *inventory.OSImage:
		for g := range inv.Groups() {
			put("group", g.Name, g.OSImage == o.ID)
		}
	case *inventory.BMCSetup:
		for g := range inv.Groups() {
			put("group", g.Name, g.BMCSetup == o.ID)
		}
	case *inventory.Netboot:
		for g := range inv.Groups() {
			put("group", g.Name, g.Netboot == o.ID)
		}
		for n := range inv.Nodes() {
			put("node", n.Name, n.Netboot == o.ID || n.NetbootOnce == o.ID)
		}
	case *inventory.Group:
		for n := range inv.NodesOf(o.ID) {
			put("node", n.Name, true)
		}
		slices.Sort(users)
	case *inventory.Switch:
		for _, n := range sortedByName(inv.NodesOn(o.ID)) {
			put("node", n.Name, true)
		}
	}
	return users
}

func rename(tx *inventory.Tx, c inventory.Rename) error {
	o := tx.Named(c.Object, c.Name)
	switch {
	case o == nil:
		return inventory.NotFound(c.Object, c.Name)
	case tx.Named(c.Object, c.NewName) != nil:
		return inventory.Errorf(inventory.KindRefused, c.Object, c.Name, "Object '%s' exists already", c.NewName)
	}
	tx.Put(inventory.Renamed(o, c.NewName))
	renameFiles(tx, o, c.NewName)
	if a, ok := o.(*inventory.Account); ok && !predates(tx, formatAccountRenames) {
		renameInAccounts(tx, a, c.NewName)
		renameInOwners(tx, a, c.NewName)
	}
	if c.Object == "file" || c.Object == "account" {
		if err := cmp.Or(checkFiles(&tx.Inventory), checkAccounts(&tx.Inventory)); err != nil {
			return inventory.Errorf(inventory.KindRefused, c.Object, c.Name, "%v", err)
		}
	}
	return checkDNSName(tx, c.Object, c.NewName) // after Put: the old name of the object is free
}

// checkDNSName returns an error if an object of the same type has the same name in DNS, which ignores case.
func checkDNSName(tx *inventory.Tx, object, name string) error {
	if has, ok := tx.SameInDNS(object, name); ok {
		return inventory.Errorf(inventory.KindExists, object, name, "%s '%s' exists: names that differ only in case are the same name in DNS", object, has)
	}
	return nil
}
