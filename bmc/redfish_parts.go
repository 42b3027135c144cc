package bmc

import (
	"context"
	"iter"
	"net/http"
	"path"
	"slices"

	"github.com/stmcginnis/gofish/schemas"
)

// This file finds the chassis and the manager of a computer system. Many BMCs lack some of these resources.

// optional reads a resource. The resource is empty if the BMC lacks or refuses it.
func (r *redfish) optional(ctx context.Context, link string) (*resource, error) {
	if link == "" {
		return &resource{}, nil
	}
	found, err := r.get(ctx, link)
	if statusOf(err)/100 == 4 {
		return &resource{}, nil
	}
	return found, err
}

// first is optional for the first link.
func (r *redfish) first(ctx context.Context, links schemas.Links) (*resource, error) {
	if len(links) == 0 {
		return &resource{}, nil
	}
	return r.optional(ctx, links[0].String())
}

// optionalLinks is like memberLinks. The result is empty if the BMC lacks or refuses the collection.
func (r *redfish) optionalLinks(ctx context.Context, collection schemas.Link) ([]string, error) {
	links, err := r.memberLinks(ctx, collection.String())
	if statusOf(err)/100 == 4 {
		return nil, nil
	}
	return links, err
}

// optionalMembers is like members, without the resources that the BMC lacks or refuses.
func (r *redfish) optionalMembers(ctx context.Context, collection schemas.Link) (all []*resource, _ error) {
	links, err := r.optionalLinks(ctx, collection)
	for _, link := range links {
		member, err := r.optional(ctx, link)
		if err != nil {
			return nil, err
		}
		if member.link != "" {
			all = append(all, member)
		}
	}
	return all, err
}

// readable yields the members on the first page of a collection that answer the first request.
func (r *redfish) readable(ctx context.Context, collection schemas.Link) iter.Seq[*resource] {
	return func(yield func(*resource) bool) {
		page, err := schemas.GetCollection(r.library(ctx), collection.String())
		if err != nil {
			return
		}
		for _, link := range page.ItemLinks {
			member := &resource{link: link}
			_, err := r.decode(ctx, request{method: http.MethodGet, link: link, once: true}, member)
			if ctx.Err() != nil || err == nil && !yield(member) {
				return
			}
		}
	}
}

// manager returns the manager that the system names, or the manager that names the system, or the first manager.
func (r *redfish) manager(ctx context.Context, system *resource) (*resource, error) {
	if len(system.Links.ManagedBy) > 0 {
		return r.first(ctx, system.Links.ManagedBy)
	}
	first := &resource{}
	for m := range r.readable(ctx, r.root.Managers) {
		if slices.ContainsFunc(m.Links.ManagerForServers, system.isAt) {
			return m, nil
		}
		if first.link == "" {
			first = m
		}
	}
	if ctx.Err() != nil {
		return nil, r.unreachable(ctx, ctx.Err())
	}
	return first, nil
}

// firmware returns the version of a manager, or "". Some BMCs have the version only in their list of firmware.
func (r *redfish) firmware(ctx context.Context, manager *resource) string {
	if manager.FirmwareVersion != "" || manager.ID == "" || r.root.UpdateService == "" {
		return manager.FirmwareVersion
	}
	link := path.Join(r.root.UpdateService.String(), "FirmwareInventory", manager.ID)
	var entry struct{ Version string }
	_, _ = r.decode(ctx, request{method: http.MethodGet, link: link, once: true}, &entry) // the entry is optional
	return entry.Version
}

// isBoard reports whether a chassis is only a part of a machine. Some systems name the board of the BMC as their chassis.
func (r *resource) isBoard() bool { return r.ChassisType == "Component" || r.ChassisType == "Module" }

// holdsOnly reports whether a chassis belongs to a single system.
func (r *resource) holdsOnly(system *resource) bool {
	return len(r.Links.ComputerSystems) == 1 && system.isAt(r.Links.ComputerSystems[0])
}

// housing returns the chassis with the serial number of the machine.
func (r *redfish) housing(ctx context.Context, system, chassis *resource) *resource {
	if system.SerialNumber != "" || !chassis.isBoard() {
		return chassis
	}
	ctx, cancel := withReserve(ctx)
	defer cancel()
	for c := range r.readable(ctx, r.root.Chassis) {
		if c.holdsOnly(system) && c.SerialNumber != "" && slices.Contains([]string{"RackMount", "Shelf", "StandAlone", "Sled", "Blade"}, c.ChassisType) {
			return c
		}
	}
	return chassis
}
