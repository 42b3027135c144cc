package api

import "time"

// BMCReading has data that the heads read from a BMC on demand, and do not store.
type BMCReading struct {
	BIOS   map[string]string `json:"bios,omitempty" doc:"settings of the firmware, without passwords"`
	Health string            `json:"health,omitempty" enum:"OK,Warning,Critical" doc:"worst health of the system and its chassis"`
	Events []BMCEvent        `json:"events,omitempty" doc:"newest events, the oldest first; for a critical health, the newest critical event"`
}

// BMCEvent is an entry in the event log of a BMC.
type BMCEvent struct {
	ID       string    `json:"id" doc:"ID in the log"`
	Time     time.Time `json:"time,omitzero" doc:"time by the clock of the BMC"`
	Severity string    `json:"severity,omitempty" doc:"OK, Warning or Critical"`
	Message  string    `json:"message"`
}
