package api

import (
	"context"
	"fmt"
	"strings"
)

// PortBackend compares the ports of nodes with the tables of the switches. A Backend can lack the method.
type PortBackend interface {
	// NodePorts returns the ports of the nodes at a switch.
	NodePorts(ctx context.Context, name string) ([]NodePort, error)
}

// NodePort is the port of a node as its switch shows the port.
type NodePort struct {
	Node    string `json:"node" doc:"name of the node"`
	Switch  string `json:"switch" doc:"name of the switch"`
	Port    string `json:"port" doc:"setting of the node"`
	Name    string `json:"name,omitempty" doc:"name of the port in the switch; missing if the switch has no such port"`
	Problem string `json:"problem,omitempty" doc:"reason why no machine on this port becomes the node"`
}

// Notice describes a wrong port, or a port that is set by its number. Otherwise the result is "".
func (p NodePort) Notice() string {
	text := fmt.Sprintf("node %s has port %s of switch %s", p.Node, p.Port, p.Switch)
	renamed := p.Name != "" && !strings.EqualFold(p.Name, p.Port)
	if renamed {
		text += ", which is " + p.Name
	}
	switch {
	case p.Problem != "":
		return text + ", but " + p.Problem
	case renamed:
		return text
	}
	return ""
}

func (s *server) nodePorts() {
	on(s, RoleReader, "GET", "/v1/switches/{name}/ports", "Compare the ports of the nodes at a switch with the table of the switch", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name of the switch"`
	},
	) (*body[[]NodePort], error) {
		r, err := backend(ctx).NodePorts(ctx, in.Name)
		return &body[[]NodePort]{r}, err
	})
}

// NodePorts returns the ports of the nodes at a switch, if a head has the table of the switch.
func (c *Client) NodePorts(ctx context.Context, name string) ([]NodePort, error) {
	return fetch[[]NodePort](ctx, c, "GET", p("/v1/switches/%s/ports", name), nil)
}
