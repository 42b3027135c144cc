package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/common"
)

// Facts is the description of a machine by its Redfish service. A value that the BMC lacks is "".
type Facts struct {
	Manufacturer, Model, Serial string
	// BIOS and Firmware are the versions of the firmware of the machine and of the BMC.
	BIOS, Firmware string
	// Health is the worst health of the machine and its parts: OK, Warning or Critical.
	Health string
	// Ports is set only by [ListPorts].
	Ports []Port
}

// Port is an Ethernet port of a machine.
type Port struct {
	ID  string // in Redfish, such as NIC.Integrated.1-1-1
	MAC string // in lower case, with colons
	Up  bool   // the BMC reports a link; many BMCs do not know the link of a machine that is off
}

// inspect reads the facts over Redfish. If the BMC answers IPMI, Redfish gets only the login that IPMI has accepted.
func inspect(ctx context.Context, t Target, op Op, c connection) (Result, error) {
	r, ok := c.controller.(*redfish)
	if !ok {
		power, err := c.power(ctx)
		if c.close(); err != nil || t.Redfish == nil {
			return Result{Power: power}, cmp.Or(err, ErrNoRedfish)
		}
		accepted := t.logins()[c.login]
		t.User, t.Password, t.Other, t.Initial = accepted.User, accepted.Password, nil, nil
		r = newRedfish(t, op)
		defer r.close()
		if err = r.find(ctx); errors.Is(err, ErrNoAnswer) {
			return Result{Power: power}, fmt.Errorf("%w: %s answers only IPMI", ErrNoRedfish, t.Addr.Addr())
		} else if err == nil {
			err = r.login(ctx)
		}
		if err != nil {
			return Result{Power: power}, err
		}
	}
	system, err := r.system(ctx)
	if err != nil {
		return Result{}, err
	}
	result := Result{}
	result.Power, _ = r.powerOf(system) // the facts are useful without the state
	if result.Facts, err = r.facts(ctx, system); err == nil && op == ListPorts {
		result.Facts.Ports, err = r.ports(ctx, system)
	}
	return result, err
}

// healths has the values of the health, the best value first.
var healths = []common.Health{common.OKHealth, common.WarningHealth, common.CriticalHealth}

// facts reads the system, its chassis with the fans and the power supplies, and its manager.
func (r *redfish) facts(ctx context.Context, system *resource) (*Facts, error) {
	chassis, err := r.first(ctx, system.Links.Chassis)
	if err != nil {
		return nil, err
	}
	managers := system.Links.ManagedBy
	if len(managers) == 0 && r.root.Managers != "" {
		if all, err := common.GetCollection(r.library(ctx), r.root.Managers.String()); err == nil && len(all.ItemLinks) > 0 {
			managers = common.Links{common.Link(all.ItemLinks[0])}
		}
	}
	manager, err := r.first(ctx, managers)
	if err != nil {
		return nil, err
	}
	f := &Facts{
		Manufacturer: cmp.Or(printable(system.Manufacturer), printable(chassis.Manufacturer)), Model: cmp.Or(printable(system.Model), printable(chassis.Model)),
		Serial: cmp.Or(printable(system.SerialNumber), printable(chassis.SerialNumber)), BIOS: printable(system.BiosVersion), Firmware: printable(manager.FirmwareVersion),
	}
	for _, h := range healths {
		if slices.Contains([]common.Health{system.Status.Health, system.Status.HealthRollup, chassis.Status.Health, chassis.Status.HealthRollup}, h) {
			f.Health = string(h)
		}
	}
	return f, nil
}

// first reads the resource of the first link. The resource is empty if the BMC lacks or refuses it.
func (r *redfish) first(ctx context.Context, links common.Links) (*resource, error) {
	if len(links) == 0 {
		return &resource{}, nil
	}
	found, err := r.get(ctx, links[0].String())
	if statusOf(err)/100 == 4 {
		return &resource{}, nil
	}
	return found, err
}

// ports returns the ports from which the machine can boot. The USB link between the machine and its BMC is no such port.
func (r *redfish) ports(ctx context.Context, system *resource) ([]Port, error) {
	all, err := r.members(ctx, system.EthernetInterfaces.String())
	var ports []Port
	for _, p := range all {
		about := strings.ToLower(p.ID + " " + p.Name + " " + p.Description)
		if p.EthernetInterfaceType == "Virtual" || p.Status.State == common.AbsentState || strings.Contains(about, "usb") || strings.Contains(about, "tomanager") {
			continue
		}
		mac := cmp.Or(unicast(p.PermanentMACAddress), unicast(p.MACAddress)) // a bond changes MACAddress, but the firmware boots with the permanent address
		if mac != "" && !slices.ContainsFunc(ports, func(known Port) bool { return known.MAC == mac }) {
			ports = append(ports, Port{ID: printable(p.ID), MAC: mac, Up: p.LinkStatus == "LinkUp"})
		}
	}
	return ports, err
}

// unicast returns the normal form of the Ethernet address of a single port, or "".
func unicast(text string) string {
	mac, err := net.ParseMAC(strings.TrimSpace(text))
	if err != nil || len(mac) != 6 || mac[0]&1 != 0 || slices.Max(mac) == 0 {
		return ""
	}
	return mac.String()
}
