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
	on(s, api.RoleAdmin, "GET", consolePath, "Show the last lines of the serial console of a node", func(ctx context.Context, in *named) (*body[[]string], error) {
		if _, ok := s.Mesh.View().Node(in.Name); !ok {
			return nil, inventory.NotFound("node", in.Name)
		}
		reveal(ctx, true)
		return &body[[]string]{append([]string{}, s.Console.Lines(ctx, in.Name)...)}, nil
	})
	on(s, api.RoleHead, "GET", consoles, "Show the console output that this head has recorded", func(_ context.Context, in *named) (*body[api.ConsoleOutput], error) {
		o, err := s.Console.ConsoleOutput(in.Name)
		return &body[api.ConsoleOutput]{o}, err
	})
}

// openConsole registers an operation that connects the caller with a serial console. The answer is 101 after the
// connection to the BMC, or an error.
func (s *Server) openConsole(min api.Role, path, summary string, forward bool) {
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
		if r.Header.Get("Upgrade") != api.ConsoleProtocol {
			writeError(w, inventory.Errorf(inventory.KindInvalid, "", "", "the request needs the header Upgrade: %s", api.ConsoleProtocol))
			return
		}
		take, _ := strconv.ParseBool(r.URL.Query().Get("take"))
		console, err := s.Console.OpenConsole(r.Context(), r.PathValue("name"), take, forward)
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
		fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", api.ConsoleProtocol)
		ctx, cancel := context.WithCancel(context.Background())
		stop := func() { cancel(); console.Close(); conn.Close() }
		go s.whileAllowed(ctx, r, min, stop)
		go func() { defer stop(); _, _ = io.Copy(console, buffered) }()
		go func() { defer stop(); _, _ = io.Copy(conn, console) }()
	})
}
