package power

import (
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
)

// readingOf returns the reading of a successful operation, or nil.
func readingOf(o bmc.Outcome) *api.BMCReading {
	if o.Reading == nil || o.Err != nil {
		return nil
	}
	r := &api.BMCReading{BIOS: o.Reading.BIOS, Health: o.Reading.Health}
	for _, e := range o.Reading.Events {
		r.Events = append(r.Events, api.BMCEvent(e))
	}
	return r
}
