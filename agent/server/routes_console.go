package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

const (
	consoles    = api.PathCommands + "/console/{name}" // for heads
	consolePath = "/v1/nodes/{name}/console"
)

func (s *Server) consoleRoutes() {
	s.openConsole(api.RoleAdmin, consolePath, "Connect to the serial console of a node: the connection changes to the protocol "+api.ConsoleProtocol, true)
	s.openConsole(api.RoleHead, consoles, "Connect to a serial console that this head holds", false)
	on(s, api.RoleAdmin, "GET", consolePath, "Show the last lines of the serial console of a node", func(ctx context.Context, in *named) ([]string, error) {
		if _, ok := s.Mesh.View().Node(in.Name); !ok {
			return nil, inventory.NotFound("node", in.Name)
		}
		reveal(ctx, true)
		return append([]string{}, s.Console.Lines(ctx, in.Name)...), nil
	})
	on(s, api.RoleHead, "GET", consoles, "Show the console output that this head has recorded", func(_ context.Context, in *named) (api.ConsoleOutput, error) {
		return s.Console.ConsoleOutput(in.Name)
	})
}

// openConsole registers an operation that connects the caller with a serial console. The answer is 101 after the
// connection to the BMC, or an error.
func (s *Server) openConsole(min api.Role, path, summary string, forward bool) {
	op := s.operation(min, "POST", path, summary)
	op.Parameters = []*huma.Param{nameParameter(""), queryParameter("take", huma.TypeBoolean, "end the session of another client of the BMC")}
	op.Responses = map[string]*huma.Response{"101": {Description: "the connection carries the bytes of the serial port"}}
	s.handle(op, func(w http.ResponseWriter, r *http.Request) error {
		if r.Header.Get("Upgrade") != api.ConsoleProtocol {
			return inventory.Errorf(inventory.KindInvalid, "", "", "the request needs the header Upgrade: %s", api.ConsoleProtocol)
		}
		take, _ := strconv.ParseBool(r.URL.Query().Get("take"))
		console, err := s.Console.OpenConsole(r.Context(), r.PathValue("name"), take, forward)
		if err != nil {
			return err
		}
		conn, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			console.Close()
			return inventory.Errorf(inventory.KindInvalid, "", "", "the connection cannot change its protocol: %v", err)
		}
		_ = conn.SetDeadline(time.Time{}) // an error means a closed connection
		fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", api.ConsoleProtocol)
		ctx, cancel := context.WithCancel(context.Background())
		stop := func() { cancel(); console.Close(); conn.Close() }
		go s.whileAllowed(ctx, r, min, stop)
		go func() { defer stop(); _, _ = io.Copy(console, buffered) }()
		go func() { defer stop(); _, _ = io.Copy(conn, console) }()
		return nil
	})
}
