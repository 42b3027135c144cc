package api

import (
	"bytes"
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
	err := c.readEvents(ctx, q.values(), func(e Event) { list = append(list, e) })
	return list, err
}

// FollowEvents calls do for each selected event, and for each new or changed event until ctx ends.
func (c *Client) FollowEvents(ctx context.Context, q EventQuery, do func(Event)) error {
	v := q.values()
	v.Set("follow", "true")
	return c.readEvents(ctx, v, do)
}

func (c *Client) readEvents(ctx context.Context, v url.Values, do func(Event)) error {
	resp, err := c.send(ctx, "GET", PathEvents+"?"+v.Encode(), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	incomplete := func(err error) error {
		return inventory.Errorf(inventory.KindUnavailable, "", "", "the list of events from %s is incomplete: %v", c.Base, err)
	}
	var body io.Reader = resp.Body
	if !v.Has("follow") {
		list, err := readAnswer(body)
		if err != nil {
			return incomplete(err)
		}
		body = bytes.NewReader(list)
	}
	for in := json.NewDecoder(body); ; {
		var e Event
		switch err := in.Decode(&e); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return incomplete(err)
		}
		do(e)
	}
}
