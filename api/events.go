package api

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/clustervision/luna/inventory"
)

// EventQuery selects events. The zero value selects the events of the last hour.
type EventQuery struct {
	Node  string        // hostlist, @tag or %group; empty: all machines
	MAC   inventory.MAC // empty: all machines
	Since time.Time     // zero: all events of the selected machines, or the last hour of all machines
	// Local selects only the events that the answering head has in memory: DHCP requests and files. Heads set Local when
	// they ask each other.
	Local bool
}

func (q EventQuery) values() url.Values {
	v := url.Values{"node": {q.Node}, "mac": {string(q.MAC)}, "local": {strconv.FormatBool(q.Local)}}
	if !q.Since.IsZero() {
		v.Set("since", q.Since.Format(time.RFC3339Nano))
	}
	return v
}

// Events returns the selected events of all heads, the newest last.
func (c *Client) Events(ctx context.Context, q EventQuery) ([]Event, error) {
	list := []Event{}
	err := c.readEvents(ctx, q.values(), limitAnswer, func(e Event) { list = append(list, e) })
	return list, err
}

// FollowEvents calls do for each selected event, and for each new or changed event until ctx ends.
func (c *Client) FollowEvents(ctx context.Context, q EventQuery, do func(Event)) error {
	v := q.values()
	v.Set("follow", "true")
	return c.readEvents(ctx, v, func(r io.Reader) io.Reader { return r }, do)
}

func (c *Client) readEvents(ctx context.Context, v url.Values, limit func(io.Reader) io.Reader, do func(Event)) error {
	resp, err := c.send(ctx, "GET", PathEvents+"?"+v.Encode(), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	for in := json.NewDecoder(limit(resp.Body)); ; {
		var e Event
		switch err := in.Decode(&e); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return inventory.Errorf(inventory.KindUnavailable, "", "", "the list of events from %s is incomplete: %v", c.Base, err)
		}
		do(e)
	}
}
