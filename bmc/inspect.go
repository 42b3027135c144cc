package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/stmcginnis/gofish/schemas"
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

// inspect reads the facts over Redfish.
func inspect(ctx context.Context, t Target, op Op, c connection) (Result, error) {
	r, ok := c.controller.(*redfish)
	if !ok {
		power, err := c.power(ctx)
		c.close()
		if err == nil {
			r, err = besideIPMI(ctx, t, op, c)
		}
		if err != nil {
			return Result{Power: power}, err
		}
		defer r.close()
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

// logPatience is the wait for a Redfish service, before [ReadLog] uses IPMI.
const logPatience = 4 * time.Second

// besideIPMI opens a session over Redfish with a BMC that answers IPMI. Redfish gets only the login that IPMI has accepted.
func besideIPMI(ctx context.Context, t Target, op Op, c connection) (*redfish, error) {
	if t.Redfish == nil {
		return nil, ErrNoRedfish
	}
	search := ctx
	if op == ReadLog {
		var cancel context.CancelFunc
		search, cancel = context.WithTimeout(ctx, logPatience)
		defer cancel()
	}
	r := newRedfish(t.With(t.logins()[c.login]), op)
	err := r.find(search)
	if err == nil {
		err = r.login(ctx)
	} else if errors.Is(err, ErrNoAnswer) && !errors.Is(err, errTLS) {
		err = fmt.Errorf("%w: %s answers only IPMI", ErrNoRedfish, t.Addr.Addr())
	}
	if err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// healths has the values of the health, the best value first.
var healths = []schemas.Health{schemas.OKHealth, schemas.WarningHealth, schemas.CriticalHealth}

// facts describes the system, its chassis with the fans and the power supplies, and its manager.
func (r *redfish) facts(ctx context.Context, system, chassis *resource) (*Facts, error) {
	manager, err := r.manager(ctx, system)
	if err != nil {
		return nil, err
	}
	health := worstHealth(system, chassis)
	firmware := r.firmware(ctx, manager)
	chassis = r.housing(ctx, system, chassis)
	f := &Facts{
		Manufacturer: cmp.Or(printable(system.Manufacturer), printable(chassis.Manufacturer)), Model: cmp.Or(printable(system.Model), printable(chassis.Model)),
		Serial: cmp.Or(printable(system.SerialNumber), printable(chassis.SerialNumber)), BIOS: printable(system.BiosVersion), Firmware: printable(firmware),
		SKU: cmp.Or(printable(system.SKU), printable(chassis.SKU)), Health: health,
	}
	return f, nil
}

func worstHealth(system, chassis *resource) (worst string) {
	for _, h := range healths {
		if slices.Contains([]schemas.Health{system.Status.Health, system.Status.HealthRollup, chassis.Status.Health, chassis.Status.HealthRollup}, h) {
			worst = string(h)
		}
	}
	return worst
}
