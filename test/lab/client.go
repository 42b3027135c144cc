package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"

	"github.com/clustervision/luna/internal/sleep"
)

// Client is a simulated node that shares the network card of a host with other clients. So a test can boot hundreds of nodes.
// A Client sends the requests of the firmware, of iPXE and of the installer. A Client runs no scripts and stores no files. The host
// answers pings to the client after the first DHCP request.
type Client struct {
	*Host
	node string
	mac  net.HardwareAddr

	lease Lease
	heads []string // "address:port", in the order of the boot script
	token string   // boot token
	http  *http.Client
	port  int // source port of the last connection
}

// Client creates a client with the MAC address of the node.
func (h *Host) Client(node string, mac net.HardwareAddr) *Client {
	c := &Client{Host: h, node: node, mac: mac}
	c.http = &http.Client{Transport: &http.Transport{DialContext: c.dial, ResponseHeaderTimeout: 20 * time.Second}}
	return c
}

// MAC returns the address of the node.
func (c *Client) MAC() net.HardwareAddr { return c.mac }

// firstPort is the first source port of the installer. Heads accept boot tokens only from ports below 1024.
const firstPort = 665

// dial connects from the address of the node. Each connection has a new port, because the kernel blocks a port for some time after
// the end of a connection.
func (c *Client) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	c.port = max(firstPort, (c.port+1)%1024)
	dialer := net.Dialer{Timeout: 10 * time.Second, LocalAddr: &net.TCPAddr{IP: c.lease.Address.Addr().AsSlice(), Port: c.port}}
	err = c.Do(func() error {
		conn, err = dialer.DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// DHCP requests an address as a BIOS or as iPXE.
func (c *Client) DHCP(ctx context.Context, asIPXE bool) error {
	if !asIPXE { // the machine has restarted
		c.http.CloseIdleConnections()
		c.token = ""
	}
	client, err := c.dhcpClient()
	if err != nil {
		return err
	}
	defer client.Close()
	answer, err := client.Request(ctx, append(dhcpOptions(c.mac, BIOS, asIPXE), dhcpv4.WithBroadcast(true))...)
	if err == nil {
		c.lease, err = readLease(answer.ACK)
	}
	if err != nil {
		return err
	}
	return ip(ctx, c.namespace, fmt.Sprintf("route replace local %s dev lo", c.lease.Address.Addr()))
}

// Discover waits for the offer of a DHCP server, and does not accept the offer.
func (c *Client) Discover(ctx context.Context) error {
	client, err := c.dhcpClient()
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.DiscoverOffer(ctx, append(dhcpOptions(c.mac, BIOS, false), dhcpv4.WithBroadcast(true))...)
	return err
}

func (c *Client) dhcpClient() (*nclient4.Client, error) {
	conn, err := c.dhcpConn()
	if err != nil {
		return nil, err
	}
	return nclient4.NewWithConn(conn, c.mac, nclient4.WithTimeout(4*time.Second), nclient4.WithRetry(4))
}

// dhcpConn returns a connection of a DHCP client. The client needs no address.
func (h *Host) dhcpConn() (conn net.PacketConn, err error) {
	err = h.Do(func() error {
		conn, err = nclient4.NewRawUDPConn("eth0", nclient4.ClientPort)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("DHCP: %w", err)
	}
	return conn, nil
}

// AcceptOffer sends the broadcast request of a machine that accepts the offer of a DHCP server. AcceptOffer does not wait for an
// answer.
func (h *Host) AcceptOffer(mac net.HardwareAddr, server, address netip.Addr) error {
	request, err := dhcpv4.New(append(dhcpOptions(mac, BIOS, false),
		dhcpv4.WithHwAddr(mac), dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(server.AsSlice())), dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(address.AsSlice())),
	)...)
	if err != nil {
		return err
	}
	conn, err := h.dhcpConn()
	if err != nil {
		return err
	}
	_, err = conn.WriteTo(request.ToBytes(), &net.UDPAddr{IP: net.IPv4bcast, Port: nclient4.ServerPort})
	return errors.Join(err, conn.Close())
}

// LoadIPXE loads iPXE by TFTP.
func (c *Client) LoadIPXE(ctx context.Context) error {
	_, err := c.TFTP(ctx, c.lease.NextServer, c.lease.File, io.Discard)
	return err
}

var (
	ticketOf = regexp.MustCompile(`[^/]+$`)                     // in the URL of the first script
	headOf   = regexp.MustCompile(`set luna-head (\S+)`)        // in the boot script
	fileOf   = regexp.MustCompile(`\$\{luna-head\}(/boot/\S+)`) // likewise
)

// LoadKernel requests the boot menu, the boot script, the kernel and the initrd, and returns the image version. LoadKernel returns
// an error if the script does not start a kernel.
func (c *Client) LoadKernel(ctx context.Context) (version string, err error) {
	c.heads = []string{netip.AddrPortFrom(c.lease.Server, 7050).String()}
	query := "&hwdata=" + c.mac.String() + "&ticket=" + ticketOf.FindString(c.lease.File)
	if _, err := c.request(ctx, 0, "/luna?step=boot"+query, nil); err != nil {
		return "", err
	}
	script, err := c.request(ctx, 0, "/luna?step=discovery"+query, nil)
	if err != nil {
		return "", err
	}
	files := fileOf.FindAllSubmatch(script, -1)
	if len(files) == 0 {
		return "", fmt.Errorf("the script of %s starts no kernel: %s", c.node, script)
	}
	c.heads = nil
	for _, found := range headOf.FindAllSubmatch(script, -1) {
		c.heads = append(c.heads, string(found[1]))
	}
	var file []byte
	for _, found := range files { // the kernel, then the initrd
		path := strings.ReplaceAll(string(found[1]), "${netX/busid}", "01:1a:f4:10:00")
		if file, err = c.request(ctx, 0, path, nil); err != nil {
			return "", err
		}
	}
	c.token, err = readToken(bytes.NewReader(file))
	return strings.Split(string(files[0][1]), "/")[2], err
}

// Report sends a report of the installer to a number of heads.
func (c *Client) Report(ctx context.Context, report any, heads int) error {
	body, err := json.Marshal(report)
	for i := 0; i < heads && err == nil; i++ {
		_, err = c.request(ctx, i, "/status?node="+c.node, body)
	}
	return err
}

// request sends a request to a head, or after an error to the next head, like iPXE and the installer.
func (c *Client) request(ctx context.Context, head int, path string, body []byte) (answer []byte, err error) {
	const attempts = 20
	for i := range attempts {
		if i > 0 && sleep.For(ctx, time.Second) != nil {
			break
		}
		if answer, err = c.do(ctx, "http://"+c.heads[(head+i)%len(c.heads)]+path, body); err == nil {
			break
		}
	}
	return answer, err
}

// do sends a POST request with the body, or a GET request if the body is nil.
func (c *Client) do(ctx context.Context, address string, body []byte) ([]byte, error) {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, address, answer.Status, b)
	}
	return b, err
}
