package bmc

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stmcginnis/gofish/schemas"
)

// This file reads the newest entries of a log. Redfish defines no order, and a log can have thousands of entries.

const (
	// logWindow is the number of new entries that Luna looks at.
	logWindow   = 100
	maxLogPages = 256
	// maxLogPage is the limit for bytes, because some BMCs send the whole log as one page.
	maxLogPage = 8 << 20
)

// logEntry is an entry of a log, or a condition in a status.
type logEntry struct {
	Link                                                string `json:"@odata.id"`
	ID, Created, EventTimestamp, Timestamp              string
	Severity, Message, MessageID, SensorType, EntryCode string
	Resolved                                            bool
	Links                                               struct{ OriginOfCondition schemas.Link }
}

func (e logEntry) time() time.Time {
	for _, text := range []string{e.EventTimestamp, e.Created, e.Timestamp} {
		if at, err := time.Parse(time.RFC3339, text); err == nil && at.Unix() > 0 && at.Year() < 9999 {
			return at.UTC()
		}
	}
	return time.Time{}
}

// number returns the ID if the ID is a number, or -1.
func (e logEntry) number() int64 {
	n, err := strconv.ParseInt(cmp.Or(e.ID, path.Base(e.Link)), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// byAge sorts the oldest entry first. Numbers have priority, because the clock of a BMC can start in 1970.
func byAge(a, b logEntry) int {
	return cmp.Or(cmp.Compare(a.number(), b.number()), a.time().Compare(b.time()))
}

// recordFields matches the technical fields with which some BMCs fill a message, so that the event would not fit into maxText.
var recordFields = regexp.MustCompile(`(Record_Type|Record_ID|Timestamp|EvM_Rev|Generator_ID|Event_Data_\d) : [^,]*, ?`)

func (e logEntry) event(t Target) Event {
	text := cmp.Or(e.Message, e.MessageID)
	text = strings.TrimRight(recordFields.ReplaceAllString(text, ""), ", ")
	if e.SensorType != "" && !strings.Contains(text, " ") { // the message is only a code
		text = fmt.Sprintf("%s: %s %s", e.SensorType, e.EntryCode, text)
	}
	return Event{ID: printable(e.ID), Time: e.time(), Severity: printable(e.Severity), Message: t.quote(text)}
}

type logPage struct {
	Members []logEntry
	Count   int    `json:"Members@odata.count"`
	Next    string `json:"Members@odata.nextLink"`
}

// runs reports whether the entries become newer (1) or older (-1).
func (p logPage) runs(direction int) bool {
	order := func(a, b logEntry) int { return direction * byAge(a, b) }
	return len(p.Members) > 1 && order(p.Members[0], p.Members[len(p.Members)-1]) < 0 && slices.IsSortedFunc(p.Members, order)
}

func (r *redfish) logPage(ctx context.Context, link string, once bool) (page logPage, err error) {
	_, err = r.decode(ctx, request{method: http.MethodGet, link: link, once: once, limit: maxLogPage}, &page)
	return page, err
}

// newestEntries returns the newest entries of a log, the oldest first.
func (r *redfish) newestEntries(ctx context.Context, link string) ([]logEntry, error) {
	page, err := r.logPage(ctx, link, false)
	if err != nil {
		return nil, err
	}
	newestFirst := page.runs(-1)
	if skip := page.Count - logWindow; skip > len(page.Members) && page.runs(1) {
		// If the BMC refuses or ignores the parameter, the loop reads all pages.
		if end, err := r.logPage(ctx, fmt.Sprintf("%s?$skip=%d", link, skip), true); err == nil && len(end.Members) > 0 {
			page = end
		}
	}
	var entries []logEntry
	for range maxLogPages {
		entries = append(entries, page.Members...)
		slices.SortStableFunc(entries, byAge)
		entries = tail(slices.Compact(entries), logWindow) // a new event can move an entry to the next page
		complete := newestFirst && len(entries) == logWindow
		if complete || page.Next == "" || len(page.Members) == 0 {
			return r.expand(ctx, entries)
		}
		if page, err = r.logPage(ctx, page.Next, false); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("the log %s of %s has more than %d pages: clear the log", printable(link), r.addr, maxLogPages)
}

// expand reads the newest entries of a log whose pages have only links.
func (r *redfish) expand(ctx context.Context, entries []logEntry) (all []logEntry, _ error) {
	if len(entries) == 0 || entries[0] != (logEntry{Link: entries[0].Link}) {
		return entries, nil
	}
	for _, e := range tail(entries, maxEvents) {
		_, err := r.decode(ctx, request{method: http.MethodGet, link: e.Link}, &e)
		if err == nil {
			all = append(all, e)
		} else if statusOf(err) != http.StatusNotFound {
			return nil, err
		}
	}
	return all, nil
}
