package observe

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// rounding is the largest error of a time in the history of boots, which stores tenths of a second as floating-point numbers.
const rounding = 50*time.Millisecond + time.Microsecond

// The steps that each boot takes in this order.
const (
	noStep = iota
	stepDHCP
	stepScript
	stepKernel // and the initrd
	stepSystem // the installer and the operating system
)

func stepOf(e *api.Event) int {
	switch {
	case e.Type == api.EventDHCP:
		return stepDHCP
	case e.Type == api.EventReport && e.Stage == inventory.StageRequest:
		return stepScript
	case e.Type == api.EventFile && (strings.Contains(e.File, "vmlinuz") || strings.Contains(e.File, "/initrd")):
		return stepKernel
	case e.Type == api.EventUp, e.Type == api.EventReport && !strings.HasPrefix(e.Stage, "boot."):
		return stepSystem
	}
	return noStep
}

// inOrder returns the events by time. If a rounded time leaves the order open, the order of the steps decides.
func inOrder(list []api.Event) []api.Event {
	machineOf := func(e *api.Event) string { return cmp.Or(e.Node, string(e.MAC)) } // a node can have several cards
	exact := map[string][]*api.Event{}
	for i := range list {
		e := &list[i]
		if step := stepOf(e); step == stepDHCP || step == stepKernel {
			exact[machineOf(e)] = append(exact[machineOf(e)], e)
		}
	}
	times := make([]time.Time, len(list))
	order := make([]int, len(list))
	for i := range list {
		times[i] = sortTime(&list[i], exact[machineOf(&list[i])])
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return times[a].Compare(times[b]) })
	sorted := slices.Clone(list)
	for to, from := range order {
		sorted[to] = list[from]
	}
	return sorted
}

// sortTime moves a rounded time after the earlier steps of the machine, and before its later steps.
func sortTime(e *api.Event, exact []*api.Event) time.Time {
	at := e.Time
	step := stepOf(e)
	if step != stepScript && step != stepSystem {
		return at
	}
	for _, other := range exact {
		switch {
		case other.Time.Sub(e.Time).Abs() > rounding:
		case stepOf(other) < step && !at.After(other.Time):
			at = other.Time.Add(time.Nanosecond)
		case stepOf(other) > step && !at.Before(other.Time):
			at = other.Time.Add(-time.Nanosecond)
		}
	}
	return at
}
