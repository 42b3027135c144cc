package redfishsim

import (
	"fmt"
	"time"
)

const logs = System + "/LogServices"

// Entries is the path of the events.
const Entries = logs + "/SEL/Entries"

// Event is an entry of the event log.
type Event struct{ Severity, Message string }

// reading returns the BIOS settings or a resource of the event log, or nil.
func (s *Sim) reading(path string) object {
	switch path {
	case System + "/Bios":
		return resource(path, "Bios.v1_2_0", object{"Attributes": s.config.BIOS})
	case logs:
		return collection(path, "LogService", logs+"/SEL")
	case logs + "/SEL":
		return resource(path, "LogService.v1_1_0", object{"LogEntryType": "SEL", "Entries": link(Entries)})
	case Entries:
		members := []object{}
		for i, e := range s.config.Events {
			entry := object{"EntryType": "Event", "Severity": e.Severity, "Message": e.Message, "Created": time.Date(2025, 3, 1, 12, i, 0, 0, time.UTC)}
			members = append(members, resource(fmt.Sprintf("%s/%d", path, i+1), "LogEntry.v1_4_0", entry))
		}
		return resource(path, "LogEntryCollection", object{"Members": members, "Members@odata.count": len(members)})
	}
	return nil
}
