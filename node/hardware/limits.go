package hardware

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/uefica"
)

// The limits of a report, because every head stores the hardware of all nodes.
const (
	MaxParts  = 64  // kinds of DIMMs, of disks and of cards
	maxPlaces = 128 // of one kind
	maxText   = 80  // bytes
)

// Limited returns the hardware within the limits, with printable texts. A shortened text or list says so at its end.
func Limited(h plan.Hardware) plan.Hardware {
	for _, text := range []*string{&h.Arch, &h.Model, &h.BIOS, &h.CPU, &h.Microcode} {
		*text = printable(*text)
	}
	for _, list := range []*[]plan.HardwarePart{&h.DIMMs, &h.Disks, &h.Cards} {
		*list = limitedParts(*list)
	}
	h.UEFICAs = uefica.Limited(h.UEFICAs)
	return h
}

func limitedParts(all []plan.HardwarePart) (parts []plan.HardwarePart) {
	kept, rest := cut(all, MaxParts)
	for _, p := range kept {
		parts = append(parts, plan.HardwarePart{Count: p.Count, Name: printable(p.Name), Size: p.Size, Places: limitedPlaces(p.Places)})
	}
	if rest == nil {
		return parts
	}
	others := plan.HardwarePart{Name: fmt.Sprintf("parts of %d further kinds", len(rest))}
	for _, p := range rest {
		others.Count += p.Count
	}
	return append(parts, others)
}

func limitedPlaces(all []string) (places []string) {
	kept, rest := cut(all, maxPlaces)
	for _, place := range kept {
		places = append(places, printable(place))
	}
	if rest == nil {
		return places
	}
	return append(places, fmt.Sprintf("and %d more", len(rest)))
}

// cut splits a list that is too long, and leaves room for one element about the rest.
func cut[T any](list []T, limit int) (kept, rest []T) {
	if len(list) <= limit {
		return list, nil
	}
	return list[:limit-1], list[limit-1:]
}

func printable(text string) string {
	if len(text) > maxText {
		text = text[:maxText-len("...")] + "..."
	}
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, ""))
}
