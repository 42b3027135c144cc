package fsm

import (
	"net/netip"

	"github.com/clustervision/luna/inventory"
)

func (d *document) bmcsetups() error {
	for _, name := range d.doc.Names("bmcsetup") {
		old, ok := d.tx.BMCSetup(name)
		p, err := inventory.DropMasked(d.doc.BMCSetups[name], ok, name)
		if err != nil {
			return err
		}
		b := inventory.BMCSetup{Name: name, BMCSettings: defaultBMCSetup()}
		if ok {
			b = *old
		} else if b.ID, err = add(d, "bmcsetup", name, p); err != nil {
			return err
		}
		p.Into(&b.BMCSettings)
		d.tx.Put(&b)
	}
	return nil
}

func (d *document) switches() error {
	for _, name := range d.doc.Names("switch") {
		old, ok := d.tx.Switch(name)
		p, err := inventory.DropMasked(d.doc.Switches[name], ok, name)
		if err != nil {
			return err
		}
		s := inventory.Switch{Name: name, SwitchSettings: defaultSwitch()}
		if ok {
			s = *old
		} else if s.ID, err = add(d, "switch", name, p, "network"); err != nil {
			return err
		}
		if p.Has("network") {
			if s.Network, err = refer(d.tx, "network", p.Value.Network); err != nil {
				return err
			}
		}
		p.Drop("ip").Into(&s.SwitchSettings)
		if s.SNMPUser+s.SNMPPriv != "" && s.SNMPAuth == "" {
			return inventory.Errorf(inventory.KindInvalid, "switch", name, "switch '%s' needs snmp_auth too: without authentication, any machine can send a false bridge table", name)
		}
		d.tx.Put(&s)
	}
	return nil
}

func (d *document) otherdevs() error {
	for _, name := range d.doc.Names("otherdev") {
		old, ok := d.tx.OtherDev(name)
		p := d.doc.OtherDevs[name]
		o := inventory.OtherDev{Name: name, Connected: map[inventory.ID]netip.Addr{}}
		if ok {
			o = *old
		} else {
			id, err := add(d, "otherdev", name, p)
			if err != nil {
				return err
			}
			o.ID = id
		}
		p.Drop("connected").Into(&o)
		d.tx.Put(&o)
	}
	return nil
}

// replaces reports whether the mode deletes interfaces and connections missing in the document.
func (d *document) replaces() bool {
	return d.mode == inventory.ModeReplace || d.mode == inventory.ModePrune
}
