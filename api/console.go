package api

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/clustervision/luna/inventory"
)

// ConsoleOutput is the output of a serial console that a head has recorded.
type ConsoleOutput struct {
	Last time.Time `json:"last" doc:"time of the last output"`
	Text []byte    `json:"text" doc:"bytes from the serial port"`
}

// ConsoleProtocol is the name of the protocol after the HTTP upgrade: the bytes of the serial port in both directions.
const ConsoleProtocol = "luna-console"

// OpenConsole connects to the serial console of a node. With take, OpenConsole ends the session of another client of the
// BMC.
func (c *Client) OpenConsole(ctx context.Context, node string, take bool) (io.ReadWriteCloser, error) {
	return c.upgrade(ctx, p("/v1/nodes/%s/console", node)+fmt.Sprintf("?take=%t", take))
}

// OpenConsoleThere is OpenConsole for requests between heads: the receiving head does not forward the request.
func (c *Client) OpenConsoleThere(ctx context.Context, node string, take bool) (io.ReadWriteCloser, error) {
	return c.upgrade(ctx, p(PathCommands+"/console/%s", node)+fmt.Sprintf("?take=%t", take))
}

func (c *Client) upgrade(ctx context.Context, path string) (io.ReadWriteCloser, error) {
	req, err := c.request(ctx, "POST", path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", ConsoleProtocol)
	resp, err := c.exchange(req)
	if err != nil {
		return nil, err
	}
	stream, ok := resp.Body.(io.ReadWriteCloser)
	if !ok {
		resp.Body.Close()
		return nil, inventory.Errorf(inventory.KindInternal, "", "", "unexpected answer %s", resp.Status)
	}
	return stream, nil
}

// ConsoleLines returns the last lines of the serial console of a node.
func (c *Client) ConsoleLines(ctx context.Context, node string) ([]string, error) {
	return fetch[[]string](ctx, c, "GET", p("/v1/nodes/%s/console", node), nil)
}

// ConsoleOutput returns the console output that the head behind the client has recorded.
func (c *Client) ConsoleOutput(ctx context.Context, node string) (ConsoleOutput, error) {
	return fetch[ConsoleOutput](ctx, c, "GET", p(PathCommands+"/console/%s", node), nil)
}
