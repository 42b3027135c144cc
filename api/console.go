package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/inventory"
)

// ConsoleBackend connects users with the serial consoles of nodes.
type ConsoleBackend interface {
	// OpenConsole connects a user with the serial console of a node. With take, OpenConsole ends the session of another
	// client of the BMC. With forward, the local head forwards the request to the head with the console.
	OpenConsole(ctx context.Context, node string, take, forward bool) (io.ReadWriteCloser, error)
	// Lines returns the last lines of the console of a node, from all heads.
	Lines(ctx context.Context, node string) []string
	// ConsoleOutput returns the output that the local head has recorded.
	ConsoleOutput(node string) (ConsoleOutput, error)
}

// ConsoleOutput is the output of a serial console that a head has recorded.
type ConsoleOutput struct {
	Last time.Time `json:"last" doc:"time of the last output"`
	Text []byte    `json:"text" doc:"bytes from the serial port"`
}

const (
	// consoleProtocol is the name of the protocol after the HTTP upgrade: the bytes of the serial port in both directions.
	consoleProtocol = "luna-console"
	consoles        = commands + "/console/{name}" // for heads
	consolePath     = "/v1/nodes/{name}/console"
)

func (s *server) consoles() {
	s.openConsole(RoleAdmin, consolePath, "Connect to the serial console of a node: the connection changes to the protocol "+consoleProtocol, true)
	s.openConsole(RoleHead, consoles, "Connect to a serial console that this head holds", false)
	on(s, RoleAdmin, "GET", consolePath, "Show the last lines of the serial console of a node", func(ctx context.Context, in *named) (*body[[]string], error) {
		if _, ok := backend(ctx).View().Node(in.Name); !ok {
			return nil, inventory.NotFound("node", in.Name)
		}
		reveal(ctx, true)
		return &body[[]string]{append([]string{}, backend(ctx).Lines(ctx, in.Name)...)}, nil
	})
	on(s, RoleHead, "GET", consoles, "Show the console output that this head has recorded", func(ctx context.Context, in *named) (*body[ConsoleOutput], error) {
		o, err := backend(ctx).ConsoleOutput(in.Name)
		return &body[ConsoleOutput]{o}, err
	})
}

// openConsole registers an operation that connects the caller with a serial console. The answer is 101 after the
// connection to the BMC, or an error.
func (s *server) openConsole(min Role, path, summary string, forward bool) {
	op := operation("POST", path, summary)
	op.Description = "Role: " + min.String()
	op.Parameters = []*huma.Param{
		{Name: "name", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}},
		{Name: "take", In: "query", Description: "end the session of another client of the BMC", Schema: &huma.Schema{Type: huma.TypeBoolean}},
	}
	op.Responses = map[string]*huma.Response{"101": {Description: "the connection carries the bytes of the serial port"}}
	s.api.OpenAPI().AddOperation(&op)
	s.mux.permit("POST", path, summary, min)
	s.mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		if refuseDry(w, r) {
			return
		}
		if r.Header.Get("Upgrade") != consoleProtocol {
			writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "the request needs the header Upgrade: %s", consoleProtocol))
			return
		}
		take, _ := strconv.ParseBool(r.URL.Query().Get("take"))
		console, err := backend(r.Context()).OpenConsole(r.Context(), r.PathValue("name"), take, forward)
		if err != nil {
			writeError(w, inventory.AsError(err))
			return
		}
		conn, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			console.Close()
			writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "the connection cannot change its protocol: %v", err))
			return
		}
		_ = conn.SetDeadline(time.Time{}) // an error means a closed connection
		fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", consoleProtocol)
		ctx, cancel := context.WithCancel(context.Background())
		stop := func() { cancel(); console.Close(); conn.Close() }
		go served(r.Context()).whileAllowed(ctx, r, min, stop)
		go func() { defer stop(); _, _ = io.Copy(console, buffered) }()
		go func() { defer stop(); _, _ = io.Copy(conn, console) }()
	})
}

// OpenConsole connects to the serial console of a node. With take, OpenConsole ends the session of another client of the
// BMC.
func (c *Client) OpenConsole(ctx context.Context, node string, take bool) (io.ReadWriteCloser, error) {
	return c.upgrade(ctx, p("/v1/nodes/%s/console", node)+fmt.Sprintf("?take=%t", take))
}

// OpenConsoleThere is OpenConsole for requests between heads: the receiving head does not forward the request.
func (c *Client) OpenConsoleThere(ctx context.Context, node string, take bool) (io.ReadWriteCloser, error) {
	return c.upgrade(ctx, p(commands+"/console/%s", node)+fmt.Sprintf("?take=%t", take))
}

func (c *Client) upgrade(ctx context.Context, path string) (io.ReadWriteCloser, error) {
	req, err := c.request(ctx, "POST", path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", consoleProtocol)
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
	return fetch[ConsoleOutput](ctx, c, "GET", p(commands+"/console/%s", node), nil)
}
