package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/stmcginnis/gofish/common"
)

// Facts is the description of a machine by its Redfish service. A value that the BMC lacks is "".
type Facts struct {
	Manufacturer, Model, Serial string
	// SKU is the service tag on machines of Dell, and the product number on most other machines.
	SKU string
	// BIOS and Firmware are the versions of the firmware of the machine and of the BMC.
	BIOS, Firmware string
	// Health is the worst health of the machine and its parts: OK, Warning or Critical.
	Health string
	// Ports is set only by [ListPorts].
	Ports []Port
}

// inspect reads the facts over Redfish. If the BMC answers IPMI, Redfish gets only the login that IPMI has accepted.
func inspect(ctx context.Context, t Target, op Op, c connection) (Result, error) {
	r, ok := c.controller.(*redfish)
	if !ok {
		power, err := c.power(ctx)
		if c.close(); err != nil || t.Redfish == nil {
			return Result{Power: power}, cmp.Or(err, ErrNoRedfish)
		}
		r = newRedfish(t.With(t.logins()[c.login]), op)
		defer r.close()
		if err = r.find(ctx); errors.Is(err, ErrNoAnswer) && !errors.Is(err, errTLS) {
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
	chassis, err := r.first(ctx, system.Links.Chassis)
	if err != nil {
		return result, err
	}
	if result.Facts, err = r.facts(ctx, system, chassis); err == nil && op == ListPorts {
		result.Facts.Ports, err = r.ports(ctx, system, chassis)
	}
	return result, err
}

// healths has the values of the health, the best value first.
var healths = []common.Health{common.OKHealth, common.WarningHealth, common.CriticalHealth}

// facts describes the system, its chassis with the fans and the power supplies, and its manager.
func (r *redfish) facts(ctx context.Context, system, chassis *resource) (*Facts, error) {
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
		SKU: cmp.Or(printable(system.SKU), printable(chassis.SKU)),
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
