package bmc

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/schemas"
)

// This file selects the log about the hardware. A BMC also has logs of logins, of its own programs, and of dumps.

// The IDs of the logs about the hardware, the best log first. The fault lists have only the present faults.
var (
	systemLogs  = []string{"IML", "PlatformLog", "EventLog", "SEL"}
	managerLogs = []string{"SEL", "EventLog"}
	faultLists  = []string{"FaultList", "ActiveLog"}
)

var errNoLog = errors.New("has no event log in Redfish")

// events returns the newest events of a system.
func (r *redfish) events(ctx context.Context, system *resource) (events []Event, _ error) {
	entries, err := r.log(ctx, system, nil, func(logEntry) bool { return true })
	for _, e := range tail(entries, maxEvents) {
		events = append(events, e.event(r.target))
	}
	return events, err
}

// health returns the health. A critical health gets the condition that the BMC names, or the newest critical event.
func (r *redfish) health(ctx context.Context, system *resource) (Reading, error) {
	chassis, err := r.first(ctx, system.Links.Chassis)
	if err != nil {
		return Reading{}, err
	}
	reading := Reading{Health: worstHealth(system, chassis)}
	if reading.Health != string(schemas.CriticalHealth) {
		return reading, nil
	}
	critical := func(e logEntry) bool { return e.Severity == reading.Health && !e.Resolved && e.EntryCode != "Deassert" }
	causes := slices.Concat(chassis.Status.Conditions, system.Status.Conditions)
	causes = slices.DeleteFunc(causes, func(e logEntry) bool { return !critical(e) })
	if len(causes) == 0 {
		causes, _ = r.log(ctx, system, faultLists, critical) // the health is useful without an event
	}
	for _, e := range tail(causes, 1) {
		reading.Events = append(reading.Events, e.event(r.target))
	}
	return reading, nil
}

// log returns the wanted entries of the best log that has such entries. The logs with the preferred IDs come first. The last choice
// is any log in the format of IPMI.
func (r *redfish) log(ctx context.Context, system *resource, preferred []string, wanted func(logEntry) bool) ([]logEntry, error) {
	known, others, err := r.logLinks(ctx, system, preferred)
	if err != nil {
		return nil, err
	}
	missing := fmt.Errorf("%s %w", r.addr, errNoLog)
	for i, link := range slices.Concat(known, others) {
		service, err := r.optional(ctx, link)
		if err != nil {
			return nil, err
		}
		if service.Entries == "" || i >= len(known) && service.LogEntryType != "SEL" {
			continue
		}
		missing = nil
		entries, err := r.newestEntries(ctx, service.Entries.String())
		entries = slices.DeleteFunc(entries, func(e logEntry) bool { return !wanted(e) || r.isAboutSibling(e) })
		if err != nil || len(entries) > 0 {
			return entries, err
		}
	}
	return nil, missing
}

// logLinks returns the logs of a system and its manager: the logs with a known ID in the order of preference, and the other logs.
func (r *redfish) logLinks(ctx context.Context, system *resource, preferred []string) (known, others []string, _ error) {
	manager, err := r.manager(ctx, system)
	if err != nil {
		return nil, nil, err
	}
	ofSystem, err := r.optionalLinks(ctx, system.LogServices)
	if err != nil {
		return nil, nil, err
	}
	ofManager, err := r.optionalLinks(ctx, manager.LogServices)
	if err != nil {
		return nil, nil, err
	}
	all := slices.Concat(ofSystem, ofManager)
	known = slices.Concat(withIDs(all, preferred), withIDs(ofSystem, systemLogs), withIDs(ofManager, managerLogs))
	return known, slices.DeleteFunc(all, func(link string) bool { return slices.Contains(known, link) }), nil
}

func withIDs(links, ids []string) (found []string) {
	for _, id := range ids {
		if i := slices.IndexFunc(links, func(link string) bool { return strings.EqualFold(path.Base(link), id) }); i >= 0 {
			found = append(found, links[i])
		}
	}
	return found
}

// isAboutSibling reports whether an entry in the log of a shared BMC names another blade, or the chassis with the ID of that blade.
func (r *redfish) isAboutSibling(e logEntry) bool {
	origin := strings.Replace(e.Links.OriginOfCondition.String(), "/Chassis/", "/Systems/", 1) + "/"
	return r.target.Redfish.System != "" &&
		slices.ContainsFunc(r.siblings, func(link string) bool { return strings.HasPrefix(origin, path.Clean(link)+"/") })
}
