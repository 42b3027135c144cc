package disks

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// judge follows the commands and the writes. It reads the settings of nodes and groups, but no request or status of the heads, and no
// mark on a disk.
type judge struct {
	w      *world
	orders map[inventory.ID]*request
}

// datum is data of users on a disk.
type datum struct {
	kind, mount string // the kind is system, kept or foreign
	place       Partition
	owner       inventory.ID
	born        int
	old         bool // the old installer has written the table of the disk
	// exposed means that only the record on the disk protects the data. These cases are the limits of the old installer.
	exposed bool

	// The circumstances of the last installation that has created or kept the data.
	layout  string
	slot    int
	stripes []*datum // all parts of a RAID 0
}

// request is a command of the administrator that has not ended.
type request struct {
	inventory.ReinstallNodes
	used   bool
	said   string   // the announcement
	spares []*datum // the data that the request must leave, because the request follows advice and this data was not in the way
	// witnesses are the disks on which a new installer has carried out the request. closing and result tell which reports have arrived.
	witnesses       []*modelDisk
	closing, result bool
}

// isTraceable reports whether the heads or the disks of a run can know that the request was carried out. Otherwise the request is still
// pending in the eyes of the administrator, too.
func (o *request) isTraceable(r *modelRun) bool {
	isPresent := slices.ContainsFunc(r.disks, func(d *modelDisk) bool { return slices.Contains(o.witnesses, d) && d.writer == r.node.ID })
	return o.result || r.old && o.closing || !r.old && isPresent
}

// license is what a run may erase. A cancellation does not reach a running installer.
type license struct {
	inventory.ReinstallNodes
	request   *request
	replaces  bool
	isFirst   bool
	announced bool
	isPresent bool // the machine had the MAC address of the node when it got the plan
	isUnbound bool // the node has never had a MAC address, so a kexec may start it where its system runs, but erase nothing
}

func (l license) erases(mount string) bool {
	return l.ErasePreserved || slices.Contains(strings.Split(l.Erase, ","), mount)
}

func (j *judge) licenseOf(r *modelRun) license {
	n := r.node
	l := license{announced: j.isListed(n), isPresent: r.mac == n.MAC}
	l.isUnbound = n.MAC == "" && j.w.View().StoredStatus(n.ID).Machine == 0
	if o := j.orders[n.ID]; o != nil && l.isPresent && (!o.used || !o.isTraceable(r)) {
		l.ReinstallNodes = o.ReinstallNodes
		l.request = o
		l.isFirst = !o.used
		l.replaces = !o.KeepSystem
	}
	return l
}

// isListed reports whether luna status shows the node as armed.
func (j *judge) isListed(n *inventory.Node) bool {
	for _, names := range erasure.PendingWipes(j.w.View()) {
		if slices.Contains(names, n.Name) {
			return true
		}
	}
	return false
}

func layoutOf(inv *inventory.Inventory, n *inventory.Node) (root, disks string) {
	g, _ := inv.GroupByID(n.Group)
	return *g.Root, *g.Disks
}

func (j *judge) isArmed(inv *inventory.Inventory, n *inventory.Node) bool {
	o := j.orders[n.ID]
	root, disks := layoutOf(inv, n)
	return o != nil && !o.used && !o.KeepSystem && !n.LocalBoot && (root == "disk" || disks != mirror)
}

// afterCommand begins and ends requests. said is the output of the command.
func (j *judge) afterCommand(c inventory.Command, before *inventory.Inventory, said string) {
	after := j.w.View()
	for was := range before.Nodes() {
		is, ok := after.NodeByID(was.ID)
		if !ok {
			delete(j.orders, was.ID)
			continue
		}
		wasArmed := j.isArmed(before, was)
		switch c := c.(type) {
		case inventory.ReinstallNodes:
			if c.Nodes[0] == is.Name {
				j.orders[is.ID] = &request{ReinstallNodes: c, said: said, used: c.Cancel, result: c.Cancel}
			}
		case inventory.UndoChange:
			if was.Reinstall != is.Reinstall { // the entry was about a reinstall request
				delete(j.orders, is.ID)
			}
		}
		oldRoot, oldDisks := layoutOf(before, was)
		root, disks := layoutOf(after, is)
		if root != oldRoot {
			delete(j.orders, is.ID)
		}
		if o := j.orders[is.ID]; o != nil && (disks != oldDisks || was.Group != is.Group || was.MAC != "" && was.MAC != is.MAC) {
			o.ReinstallNodes = inventory.ReinstallNodes{KeepSystem: o.KeepSystem}
		}
		if !wasArmed && j.isArmed(after, is) && !strings.Contains(said, "erases") {
			j.w.t.Fatalf("the command arms %s, but says %q", is.Name, said)
		}
	}
}

func (j *judge) eachDatum(f func(*datum)) {
	for _, m := range j.w.machines {
		for _, disk := range m.disks {
			for _, d := range disk.data {
				f(d)
			}
		}
	}
}

func (j *judge) hasDiskRoot(node inventory.ID) bool {
	n, ok := j.w.View().NodeByID(node)
	if !ok {
		return false
	}
	root, _ := layoutOf(j.w.View(), n)
	return root == "disk"
}

func (j *judge) afterRestore() {
	clear(j.orders)
	j.eachDatum(func(d *datum) {
		d.exposed = d.exposed || d.kind == "system" && d.born > j.w.saved && !j.hasDiskRoot(d.owner)
	})
}

func (j *judge) checkStatus() {
	for n := range j.w.View().Nodes() {
		if j.isArmed(j.w.View(), n) && !j.isListed(n) {
			j.w.t.Fatalf("the status does not list the armed node %s", n.Name)
		}
	}
}

// checkOutcome fails if a boot ignores a reinstall request, or refuses a reinstall request with all permissions.
func (j *judge) checkOutcome(r *modelRun, outcome string) {
	if outcome == "token refused" || outcome == "refused by the heads" || !j.isArmed(j.w.View(), r.node) {
		return
	}
	refusesAll := r.refusal != nil && r.license.Wipe && r.license.ErasePreserved && !strings.Contains(r.refusal.Error(), "older installer")
	if outcome == "local boot" || outcome == "found" || outcome == "diskless" || refusesAll {
		j.w.t.Fatalf("the ordered installation of %s does not happen: %s", r.node.Name, outcome)
	}
}

// afterWrite checks each loss of data on a disk.
func (j *judge) afterWrite(r *modelRun, disk *modelDisk) {
	l := r.license
	disk.writer = r.node.ID
	disk.data = slices.DeleteFunc(disk.data, func(d *datum) bool {
		if l.Adopt && d.kind != "foreign" && d.owner != r.node.ID {
			j.w.seen["adopted"]++
			d.owner = r.node.ID
			d.born = j.w.next()
			d.exposed = true
		}
		stays := slices.ContainsFunc(disk.table.partitions, func(p Partition) bool {
			return p.Start == d.place.Start && p.Size == d.place.Size && p.Content == d.place.Content
		})
		if stays {
			if l.replaces && !r.found && d.kind == "system" { // the layout has got a keep
				d.kind = "kept"
			}
			d.old = d.old || r.old
			return false
		}
		isOwn := d.owner == r.node.ID
		isOrdered := l.replaces && (isOwn || l.Wipe) && (d.kind != "kept" || l.erases(d.mount) || !isOwn && l.EraseOthers)
		switch {
		case !l.isPresent: // also within the limits of the old installer
			j.w.t.Fatalf("%s erases %s %s on %s, which is not its machine", r.node.Name, d.kind, d.mount, r.mac)
		case isOrdered && slices.Contains(l.request.spares, d):
			j.w.t.Fatalf("%s loses its healthy %s by following the advice", r.node.Name, d.mount)
		case isOrdered && isOwn && d.kind == "kept" && !strings.Contains(l.request.said, "own preserved"):
			j.w.t.Fatalf("%s loses its own %s after the announcement %q", r.node.Name, d.mount, l.request.said)
		case isOrdered && !l.announced:
			j.w.t.Fatalf("%s loses %s %s without an announcement", r.node.Name, d.kind, d.mount)
		case isOrdered:
			j.w.seen["erased "+d.kind]++
			if d.kind == "kept" && !isOwn && l.request.spares != nil {
				j.w.seen["erased kept of another node beside own"]++
			}
		case (r.old || d.old) && d.exposed, r.old && !isOwn && l.Wipe:
			j.w.seen["erased within the limits of the old installer"]++
		default:
			j.w.t.Fatalf("%s loses %s %s without an order for it", r.node.Name, d.kind, d.mount)
		}
		return true
	})
}

func (j *judge) afterInstallation(r *modelRun) {
	if !r.license.isPresent && !r.license.isUnbound {
		j.w.t.Fatalf("%s is installed on %s, which is not its machine", r.node.Name, r.mac)
	}
}

// requestIsUsed ends the request of a run. The request has given up the earlier systems of the node, also those on other disks.
func (j *judge) requestIsUsed(r *modelRun, disk *modelDisk) {
	if o := r.license.request; o != nil {
		o.used = true
		o.closing = r.heard >= r.sent && r.sent > 1
		if !r.old || o.closing {
			o.witnesses = append(o.witnesses, disk)
		}
	}
	j.eachDatum(func(d *datum) {
		d.exposed = d.exposed || r.license.replaces && d.kind == "system" && d.owner == r.node.ID
	})
}

// addData fills a partition after an installation.
func (j *judge) addData(r *modelRun, disk *modelDisk, v plan.Volume, place Partition) *datum {
	d := &datum{kind: "system", mount: v.Mount, place: place, owner: r.node.ID, born: j.w.next(), old: r.old, exposed: r.heard < r.sent}
	d.layout = r.layout
	d.slot = slices.Index(r.disks, disk)
	if v.Preserve {
		d.kind = "kept"
	} else if !r.root {
		return d
	}
	disk.data = slices.DeleteFunc(disk.data, func(earlier *datum) bool {
		if earlier.mount == v.Mount && r.license.erases(v.Mount) && r.license.isFirst {
			j.w.t.Fatalf("%s keeps %s against its order", r.node.Name, v.Mount)
		}
		return earlier.mount == v.Mount
	})
	disk.data = append(disk.data, d)
	return d
}
