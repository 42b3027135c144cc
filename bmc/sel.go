package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/storage"
	"github.com/bougou/go-ipmi/pkg/types"
)

// This file reads the system event log (SEL) over IPMI (§31).

const (
	firstRecord, lastRecord = 0, 0xffff
	noSuchRecord            = 0xcb // completion code
	// A time up to maxUptime counts from the start of the BMC (§37.1).
	maxUptime, noTime = 0x20000000, 0xffffffff
)

// events returns the newest events. A record names only its successor. Most BMCs count their records, so the first attempt starts
// shortly before the last record.
func (s *session) events(ctx context.Context) ([]Event, error) {
	last, _, err := s.record(ctx, lastRecord)
	if err == nil && last.RecordID > maxEvents {
		if events, err := s.eventsFrom(ctx, last.RecordID-maxEvents+1); err == nil && len(events) == maxEvents {
			return events, nil
		}
	}
	return s.eventsFrom(ctx, firstRecord)
}

func (s *session) eventsFrom(ctx context.Context, id uint16) (events []Event, _ error) {
	seen := map[uint16]bool{lastRecord: true}
	for !seen[id] {
		seen[id] = true
		record, next, err := s.record(ctx, id)
		if refused, ok := errors.AsType[*refusal](err); ok && refused.code == noSuchRecord && id == firstRecord {
			return nil, nil // the log is empty
		}
		if err != nil {
			return nil, err
		}
		events = tail(append(events, eventOf(record)), maxEvents)
		id = next
	}
	return events, nil
}

// record reads a whole record, which needs no reservation. GetSELEntry of the library would send two requests.
func (s *session) record(ctx context.Context, id uint16) (_ *types.SEL, next uint16, _ error) {
	var answer storage.GetSELEntryResponse
	err := s.try(ctx, func() error {
		return s.client.Exchange(ctx, &storage.GetSELEntryRequest{RecordID: id, ReadBytes: 0xff}, &answer)
	})
	if err != nil {
		return nil, 0, err
	}
	record, err := types.ParseSEL(answer.Data)
	if err != nil {
		return nil, 0, fmt.Errorf("the event log of %s has the invalid record %x: %w", s.addr(), id, err)
	}
	return record, answer.NextRecordID, nil
}

var severities = map[types.EventSeverity]string{
	types.EventSeverityOK: "OK", types.EventSeverityCritical: "Critical",
	types.EventSeverityWarning: "Warning", types.EventSeverityDegraded: "Warning", types.EventSeverityNonFatal: "Warning",
}

// eventOf describes a record. The numbers are hexadecimal, as in ipmitool.
func eventOf(record *types.SEL) Event {
	e := Event{ID: fmt.Sprintf("%x", record.RecordID), Message: fmt.Sprintf("record of the vendor: %x", record.Pack()[2:])}
	if oem := record.OEMTimestamped; oem != nil {
		e.Time = absolute(oem.Timestamp)
	}
	if r := record.Standard; r != nil {
		text := cmp.Or(r.EventString(), fmt.Sprintf("event %x", tail(r.Pack(), 4)))
		e.Time = absolute(r.Timestamp)
		e.Severity = severities[r.EventSeverity()]
		e.Message = printable(fmt.Sprintf("%s #0x%02x: %s", r.SensorType, uint8(r.SensorNumber), text))
		if r.EventDir {
			e.Severity = ""
			e.Message += " (deasserted)"
		}
	}
	return e
}

// absolute returns zero for a time stamp without a date.
func absolute(stamp time.Time) time.Time {
	if stamp.Unix() <= maxUptime || stamp.Unix() == noTime {
		return time.Time{}
	}
	return stamp.UTC()
}
