package bmc

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/schemas"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/internal/sleep"
)

// This file selects the computer system of a machine. A BMC can also list other blades, or a board with GPUs.

// system reads the computer system of the machine.
func (r *redfish) system(ctx context.Context) (*resource, error) {
	if r.path != "" {
		return r.get(ctx, r.path)
	}
	if r.root.Systems == "" { // the service root has needed the login
		if err := r.readRoot(ctx); err != nil {
			return nil, err
		}
	}
	links, err := r.memberLinks(ctx, r.systems)
	if err != nil {
		return nil, err
	}
	var system *resource
	switch id := r.target.Redfish.System; {
	case len(links) == 0:
		err = fmt.Errorf("%s manages 0 computer systems: give the node the address of its own BMC", r.addr)
	case id != "":
		system, err = r.namedSystem(ctx, links, id)
	case len(links) == 1:
		system, err = r.get(ctx, links[0])
	default:
		system, err = r.onlyHost(ctx, links)
	}
	if err != nil {
		return nil, err
	}
	r.path = system.link
	r.siblings = slices.DeleteFunc(links, func(link string) bool { return link == r.path })
	return system, nil
}

// namedSystem reads the system with an ID. The ID is the last part of the link, so the other systems need not answer.
func (r *redfish) namedSystem(ctx context.Context, links []string, id string) (*resource, error) {
	named := slices.DeleteFunc(slices.Clone(links), func(link string) bool { return path.Base(link) != id })
	if len(named) != 1 {
		return nil, fmt.Errorf("%s has no computer system with the unique ID %q: %s", r.addr, id, selectionAdvice(links))
	}
	return r.get(ctx, named[0])
}

// selectionAdvice has no name of a node, so that the errors of many nodes share a line.
func selectionAdvice(links []string) string {
	var ids []string
	for _, link := range links {
		ids = append(ids, printable(path.Base(link)))
	}
	slices.Sort(ids)
	return fmt.Sprintf("select one of %s with `luna node set NODE %s`", strings.Join(ids, ", "), released.SelectSystem)
}

// onlyHost returns the only system that can boot. An unreadable system could be a second blade, so the BMC must then show that
// it belongs to the readable system.
func (r *redfish) onlyHost(ctx context.Context, links []string) (*resource, error) {
	ambiguous := fmt.Errorf("%s manages %d computer systems: %s", r.addr, len(links), selectionAdvice(links))
	for pause := firstPause; ; pause = min(2*pause, maxBusyPause) {
		hosts, unreadable := r.hosts(ctx, links)
		switch {
		case len(hosts) == 1 && (unreadable == nil || r.belongsTo(ctx, hosts[0])):
			return hosts[0], nil
		case len(hosts) > 1 || unreadable == nil:
			return nil, ambiguous
		case !temporary(unreadable) || sleep.For(ctx, pause) != nil:
			return nil, fmt.Errorf("%w; %w", unreadable, ambiguous)
		}
	}
}

// hosts asks for each system once, and returns the systems that can boot. The error is about a system of an unknown kind.
func (r *redfish) hosts(ctx context.Context, links []string) (hosts []*resource, unreadable error) {
	for _, link := range links {
		s := &resource{link: link}
		header, err := r.decode(ctx, request{method: http.MethodGet, link: link, once: true}, s)
		s.headerETag = header.Get("ETag")
		switch {
		case err != nil:
		case s.SystemType != "" && s.SystemType != "Physical":
		case s.Actions.Reset.Target != "" && (s.Boot.Enabled != "" || s.Bios != ""):
			hosts = append(hosts, s)
		case s.PowerState == "" || s.Status.State == schemas.AbsentState:
			err = fmt.Errorf("%s does not describe %s", r.addr, printable(link))
		}
		if err != nil && !temporary(unreadable) {
			unreadable = err
		}
	}
	return hosts, unreadable
}

// belongsTo reports whether the service runs on the BMC of this system alone, and the system is no blade.
func (r *redfish) belongsTo(ctx context.Context, system *resource) bool {
	manager, err := r.first(ctx, system.Links.ManagedBy)
	if err != nil || manager.ManagerType != "BMC" || !r.runsOn(manager) {
		return false
	}
	chassis, err := r.first(ctx, system.Links.Chassis)
	if err != nil || slices.Contains([]string{"", "Blade", "Sled", "Cartridge"}, chassis.ChassisType) {
		return false
	}
	managed := manager.Links.ManagerForServers
	if len(managed) == 0 && chassis.isAt(manager.Links.ManagerInChassis) {
		managed = chassis.Links.ComputerSystems
	}
	return len(managed) == 1 && system.isAt(managed[0])
}

// runsOn reports whether a manager provides the service.
func (r *redfish) runsOn(manager *resource) bool {
	if link := r.root.Links.ManagerProvidingService; link != "" {
		return manager.isAt(link)
	}
	return r.root.UUID != "" && strings.EqualFold(r.root.UUID, manager.ServiceEntryPointUUID)
}
