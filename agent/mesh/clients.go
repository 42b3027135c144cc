package mesh

import (
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/inventory"
)

// clients has an API client for each remote head.
type clients struct {
	trust func() *identity.Trust

	mu   sync.Mutex
	open map[string]*api.Client // by name, address and timeout
}

// of returns the client of a head. The client verifies the certificate of the head.
func (c *clients) of(h *inventory.Head) *api.Client { return c.withTimeout(h, 15*time.Second) }

// withTimeout is like of, with a timeout for the beginning of each answer. 0 means no timeout.
func (c *clients) withTimeout(h *inventory.Head, timeout time.Duration) *api.Client {
	base := "https://" + netip.AddrPortFrom(h.Address, uint16(h.APIPort)).String()
	key := h.Name + " " + base + " " + timeout.String()
	c.mu.Lock()
	defer c.mu.Unlock()
	if client, ok := c.open[key]; ok {
		return client
	}
	t := c.trust().Heads.Clone()
	t.ServerName = h.Name
	client := &api.Client{Base: base, HTTP: &http.Client{Transport: &http.Transport{
		TLSClientConfig: t, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute,
		DialContext:         netguard.Dialer(time.Second).DialContext,
		TLSHandshakeTimeout: 2 * time.Second, ResponseHeaderTimeout: timeout,
	}}}
	if c.open == nil {
		c.open = map[string]*api.Client{}
	}
	c.open[key] = client
	return client
}

// reset closes the clients after a change of the keys.
func (c *clients) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, client := range c.open {
		client.HTTP.CloseIdleConnections()
	}
	clear(c.open)
}
