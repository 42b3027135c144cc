package tftp

import (
	"context"
	"net/netip"
	"time"

	"github.com/pin/tftp/v3"
)

// Fetch reads a file from a server, and discards the content. Without an answer for three seconds, and after the deadline of ctx,
// the error is a net.Error.
func Fetch(ctx context.Context, server netip.AddrPort, name string) error {
	c, err := tftp.NewClient(server.String())
	if err != nil {
		return err
	}
	c.SetTimeout(time.Second)
	c.SetRetries(2)
	c.SetBackoff(func(int) time.Duration { return 0 })
	file, err := c.Receive(name, "octet")
	if err == nil {
		_, err = file.WriteTo(discard{ctx})
	}
	return err
}

// discard is a writer that fails after the end of ctx.
type discard struct{ ctx context.Context }

func (d discard) Write(b []byte) (int, error) { return len(b), d.ctx.Err() }
