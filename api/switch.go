package api

import (
	"context"
	"fmt"
	"strings"

	"github.com/clustervision/luna/inventory"
)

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

// NodePorts returns the ports of the nodes at a switch, if a head has the table of the switch.
func (c *Client) NodePorts(ctx context.Context, name string) ([]NodePort, error) {
	return fetch[[]NodePort](ctx, c, "GET", p("/v1/switches/%s/ports", name), nil)
}

// PortMAC is a MAC address on a port of a switch.
type PortMAC struct {
	Switch   string        `json:"switch" doc:"name of the switch"`
	Port     int           `json:"port" doc:"number of the port in the bridge table"`
	PortName string        `json:"portname" doc:"name of the port; the number if the switch has no name for the port"`
	MAC      inventory.MAC `json:"mac"`
	ConfPort bool          `json:"confport" doc:"the node with the MAC address is configured for the port"`
	Node     string        `json:"node" doc:"name of the node with the MAC address; empty for other machines"`
	Uplink   string        `json:"uplink,omitempty" doc:"reason why the port leads to another switch: the port of the machine is unknown then"`
	Edge     *bool         `json:"edge,omitempty" doc:"whether the port is an edge port of the spanning tree (portfast); missing if the switch does not report it"`
}
