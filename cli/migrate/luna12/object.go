package luna12

import (
	"cmp"
	"maps"
	"net/netip"
	"path"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// osimages converts the settings of the osimages. The image directories remain on the disks of the 1.2 head.
func (c *converter) osimages() {
	names := renamed(c, "osimage", c.db.OSImages)
	owner := map[string]string{} // osimages by their path
	for i, old := range c.db.OSImages {
		s, name := c.about("osimage", old.Name.Value), names[i]
		remember(c.images, old.ID, name)
		opts, faults := inventory.SplitKernopts(s.line("kernopts", old.KernOpts))
		for _, fault := range faults {
			s.report(Dropped, "kernel option %s", printable(fault))
		}
		settings := inventory.OSImageSettings{ // KeepIdentity is false: in 1.2, all nodes of an osimage had the same host key
			Path:            s.imagePath(old.Path, name, owner),
			KernVer:         s.line("kernver", old.KernVer),
			KernOpts:        opts,
			KernModules:     s.line("kernmodules", old.KernModules),
			DracutModules:   s.line("dracutmodules", old.DracutModules),
			GrabExcludeList: s.text("grab_exclude_list", old.GrabExcludeList),
			GrabFilesystems: s.line("grab_filesystems", old.GrabFilesystems),
			Comment:         s.optionalText("comment", old.Comment),
		}
		built := ""
		if old.Tarball.Value != "" {
			built = " (the tarball and the torrent of 1.2 are not used)"
		}
		s.report(Warning, "copy its image directory to %s on a head, then run `luna osimage build %s` there%s", printable(settings.Path), name, built)
		c.doc.OSImages[name] = inventory.Whole(settings)
	}
}

// imagePath returns an absolute and unique path.
func (s subject) imagePath(old Text, name string, owner map[string]string) string {
	p := s.line("path", old)
	if !path.IsAbs(p) {
		p = path.Join("/", p)
		if p == "/" {
			p = path.Join("/opt/luna/os", name)
		}
		s.report(Adjusted, "its path '%s' is not absolute: it is %s now", printable(old.Value), printable(p))
	}
	if other, taken := owner[p]; taken {
		link := p + "-" + name
		for ; owner[link] != ""; link += "_" {
		}
		s.report(Adjusted, "its path %s is also the path of osimage '%s': it is %s now, which can be a symbolic link", printable(p), other, printable(link))
		p = link
	}
	owner[p] = name
	return p
}

// bmcsetups converts the bmcsetups. Unset and invalid values get the default. There is no default password: without a
// password in the bmcsetup, each node gets its own.
func (c *converter) bmcsetups() {
	names := renamed(c, "bmcsetup", c.db.BMCSetups)
	for i, old := range c.db.BMCSetups {
		s, name := c.about("bmcsetup", old.Name.Value), names[i]
		remember(c.setups, old.ID, name)
		settings := inventory.DefaultBMCSettings
		settings.Comment = s.optionalText("comment", old.Comment)
		p := inventory.Whole(settings)
		if old.Password.Value == "" {
			s.report(Adjusted, "it has no password: each node gets its own password when it boots")
		}
		for _, f := range []struct {
			name  string
			isSet bool
			value any
		}{
			{"user", old.User.Value != "", old.User.Value},
			{"password", old.Password.Value != "", old.Password.Value},
			{"userid", old.UserID.Or(0) != 0, old.UserID.Or(0)},
			{"netchannel", old.NetChannel.Or(0) != 0, old.NetChannel.Or(0)},
			{"mgmtchannel", old.MgmtChannel.Or(0) != 0, old.MgmtChannel.Or(0)},
		} {
			if f.isSet {
				set(s, &p, f.name, f.value, "luna bmcsetup set "+name)
			}
		}
		c.doc.BMCSetups[name] = p
	}
}

// makeSwitches converts the switches whose network exists.
func (c *converter) makeSwitches() {
	var kept []Switch
	for _, old := range c.db.Switches {
		if c.network(old.Network) == nil {
			c.about("switch", old.Name.Value).report(Dropped, "its network does not exist")
			continue
		}
		kept = append(kept, old)
	}
	names := renamed(c, "switch", kept)
	for i, old := range kept {
		s, name, n := c.about("switch", old.Name.Value), names[i], c.network(old.Network)
		remember(c.switches, old.ID, name)
		p := inventory.Whole(inventory.SwitchSpec{
			Network: n.name,
			Addr:    s.switchAddress(old.IP, name, n), OID: inventory.DefaultSwitchOID, Comment: s.optionalText("comment", old.Comment),
		})
		if !p.Has("ip") {
			n.in.needs++
		}
		for field, value := range map[string]string{"read": old.Read.Value, "rw": old.RW.Value, "oid": old.OID.Value} {
			if value != "" {
				set(s, &p, field, value, "luna switch set "+name)
			}
		}
		c.doc.Switches[name] = p
	}
}

// switchAddress returns the address of the switch. Without a usable address it returns none, and the switch gets a
// free address.
func (s subject) switchAddress(offset Number, name string, n *network) (none netip.Addr) {
	next := func(format string, args ...any) netip.Addr {
		s.report(Adjusted, format+": it gets a free address. Set the real address with `luna switch set %s ip=IP`", append(args, name)...)
		return none
	}
	if offset.unset() {
		return next("it has no address")
	}
	a, ok := n.address(offset)
	if !ok {
		return next("its address %s is not in %s", n.shown(offset), n)
	}
	if has, free := s.c.claim(a, "switch '"+name+"'"); !free {
		return next("its address %s is that of %s", a, has)
	}
	return a
}

// otherdevs converts the other devices.
func (c *converter) otherdevs() {
	names := renamed(c, "otherdev", c.db.OtherDevs)
	for i, old := range c.db.OtherDevs {
		s := c.about("otherdev", old.Name.Value)
		c.doc.OtherDevs[names[i]] = inventory.Whole(inventory.OtherDevSpec{
			Connected: s.connections(old.Connected, names[i]),
			Comment:   s.optionalText("comment", old.Comment),
		})
	}
}

// connections returns the addresses of a device by network. A device has at most one address in a network. After a
// merge of two networks, the connections of the wider network come first.
func (s subject) connections(offsets map[string]Number, name string) map[string]netip.Addr {
	connected := map[string]netip.Addr{}
	drop := func(format string, args ...any) {
		s.report(Dropped, format+". Connect it with `luna otherdev set %s NETWORK=IP`", append(args, name)...)
	}
	networkOf := func(key string) *network {
		id, _ := objectID(key)
		return s.c.nets[id]
	}
	merged := func(key string) int {
		if n := networkOf(key); n != nil && n.in != n {
			return 1
		}
		return 0
	}
	keys := slices.SortedFunc(maps.Keys(offsets), func(a, b string) int { return cmp.Or(cmp.Compare(merged(a), merged(b)), cmp.Compare(a, b)) })
	for _, key := range keys {
		n, offset := networkOf(key), offsets[key]
		if n == nil {
			drop("a network to which it was connected does not exist")
			continue
		}
		if offset.unset() {
			drop("it had no address in %s", n)
			continue
		}
		a, ok := n.address(offset)
		if !ok {
			drop("its address %s is not in %s", n.shown(offset), n)
			continue
		}
		if first, twice := connected[n.name]; twice {
			drop("%s is its second address in %s, after %s", a, n, first)
			continue
		}
		if has, free := s.c.claim(a, "otherdev '"+name+"'"); !free {
			drop("its address %s is that of %s", a, has)
			continue
		}
		connected[n.name] = a
	}
	return connected
}
