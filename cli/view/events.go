package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
)

// EventList returns the table of luna events.
var EventList = List([]string{"Time", "Node", "Head", "Event"}, eventRow)

// EventLine returns an event as a line of luna events --follow.
func EventLine(e api.Event) string {
	return terminal.SingleLine(fmt.Sprintf("%s  %-17s  %-4s  %s", eventRow(e)...))
}

func eventRow(e api.Event) []any {
	text := eventText(e)
	if e.Message != "" {
		text += ": " + e.Message
	}
	if e.Count > 1 {
		text += fmt.Sprintf(" (%d times, until %s)", e.Count, e.Last.Local().Format(time.TimeOnly))
	}
	return []any{LocalTime(e.Time), cmp.Or(e.Node, string(e.MAC), Unset), orUnset(e.Head), text}
}

func eventText(e api.Event) string {
	switch e.Type {
	case api.EventDHCP:
		return dhcpText(e)
	case api.EventForeign:
		return fmt.Sprintf("took an address from the other DHCP server %s", e.Server)
	case api.EventFile:
		return downloadText(e)
	case api.EventReport:
		if e.Failed {
			return e.Stage + " failed"
		}
		return e.Stage
	case api.EventUp:
		return "answers pings"
	case api.EventDown:
		return "no longer answers pings"
	case api.EventChange:
		return fmt.Sprintf("log entry %d", e.Change)
	}
	return e.Type // from a newer head
}

func dhcpText(e api.Event) string {
	text := "DHCP request"
	if e.Firmware != "" {
		text += " from " + e.Firmware
	}
	switch {
	case e.Failed:
		return text + ", refused"
	case !e.Address.IsValid():
		return text + ", not answered"
	case e.Accepted:
		return fmt.Sprintf("%s, got %s", text, e.Address)
	}
	return fmt.Sprintf("%s, offered %s", text, e.Address)
}

func downloadText(e api.Event) string {
	file := strings.TrimSuffix(e.File, "/TICKET")
	switch {
	case e.Failed:
		return fmt.Sprintf("download of %s failed after %s of %s", file, size(e.Sent), size(e.Size))
	case e.Last.IsZero():
		return fmt.Sprintf("downloads %s, %s of %s", file, size(e.Sent), size(e.Size))
	}
	return fmt.Sprintf("downloaded %s, %s", file, size(e.Sent))
}
