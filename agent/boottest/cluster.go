package boottest

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
)

// cluster builds the inventory of the temporary head. The inventory has one node, and no BMC, switch or credential.
type cluster struct {
	real *inventory.Tx // a private copy of the inventory, with the invented objects
	tx   *inventory.Tx

	image inventory.OSImage
	group inventory.Group
	node  inventory.Node
	card  inventory.Interface // the interface of the group that the card of the machine replaces
}

// newCluster invents the group, the network and the node that a subject lacks.
func newCluster(inv *inventory.Inventory, image inventory.OSImage, s subject) (*cluster, error) {
	c := &cluster{real: inv.Fork(), tx: inventory.Empty().Begin(), image: image, group: s.group}
	inventory.SkipIDs(c.real, image.ID)
	c.real.Put(&image)
	c.group.ID = cmp.Or(c.group.ID, c.real.NewID())
	c.group.OSImage = image.ID
	c.selectCard()
	c.real.Put(new(c.group))
	c.node = *cmp.Or(s.node, &inventory.Node{ID: c.real.NewID(), Name: ownName, Group: c.group.ID})
	c.node.MAC = cmp.Or(c.node.MAC, "52:54:00:4c:55:4e")
	own := c.node.Interfaces
	c.node.Interfaces = map[inventory.ID]inventory.Addresses{}
	for _, i := range c.group.Interfaces {
		c.node.Interfaces[i.ID] = inventory.Addresses{V4: c.address(own[i.ID].V4, i.Network4), V6: c.address(own[i.ID].V6, i.Network6)}
	}
	c.real.Put(new(c.node))
	if !c.node.Interfaces[c.card.ID].Main().IsValid() {
		return nil, fmt.Errorf("group '%s' has no node, and its network has no free address: test another group", c.group.Name)
	}
	return c, nil
}

// cardOf returns the boot interface, or else its bond, or else another interface with a network. Otherwise the result is zero.
func cardOf(g inventory.Group) inventory.Interface {
	for _, fits := range []func(inventory.Interface) bool{
		func(i inventory.Interface) bool { return i.Name == inventory.BootIF },
		func(i inventory.Interface) bool { return slices.Contains(i.Members, inventory.BootIF) },
		func(i inventory.Interface) bool { return i.Name != inventory.BMC },
	} {
		for _, i := range g.Interfaces {
			if i.MainNetwork() != 0 && fits(i) {
				return i
			}
		}
	}
	return inventory.Interface{}
}

// selectCard invents an interface if cardOf finds none.
func (c *cluster) selectCard() {
	c.card = cardOf(c.group)
	if c.card.MainNetwork() != 0 {
		return
	}
	n := &inventory.Network{ID: c.real.NewID(), Name: ownName}
	n.Prefix = netip.MustParsePrefix("192.0.2.0/24")
	n.NSIP = netip.MustParseAddr("192.0.2.254")
	n.NSHostname = "head"
	c.real.Put(n)
	c.card = inventory.Interface{ID: c.real.NewID(), Name: inventory.BootIF, Network4: n.ID}
	others := slices.DeleteFunc(slices.Clone(c.group.Interfaces), func(i inventory.Interface) bool { return i.Name == inventory.BootIF })
	c.group.Interfaces = append([]inventory.Interface{c.card}, others...)
}

// address returns the own address of the node, or else a free address of the network.
func (c *cluster) address(own netip.Addr, network inventory.ID) netip.Addr {
	n, ok := c.real.NetworkByID(network)
	if !ok || own.IsValid() {
		return own
	}
	for a := n.Prefix.Addr().Next(); n.Prefix.Contains(a.Next()); a = a.Next() {
		_, owned := c.real.Owner(a)
		_, isHead := c.real.HeadAt(a)
		if !owned && !isHead && a != n.NSIP && (n.Gateway == nil || a != *n.Gateway) {
			return a
		}
	}
	return netip.Addr{}
}

// copyNetworks copies the networks of the machine, and returns the address of the temporary head with the MTU of its network.
func (c *cluster) copyNetworks(head string) (address netip.Prefix, mtu int) {
	for _, id := range []inventory.ID{c.group.Domain, c.card.Network6, c.card.Network4} {
		if real, ok := c.real.NetworkByID(id); ok {
			n := inventory.Network{ID: id, Name: real.Name, NetworkSettings: real.NetworkSettings}
			n.Range, n.Reserved, n.Relays = nil, nil, nil
			n.DHCP = new(id == c.card.MainNetwork())
			c.tx.Put(&n)
			c.tx.Put(&inventory.Owner{Addr: n.NSIP, Network: id, Type: inventory.OwnerNetwork, ID: id})
		}
	}
	n, _ := c.tx.NetworkByID(c.card.MainNetwork())
	var own netip.Addr
	if h, ok := c.real.Head(head); ok {
		own, _ = h.AddressIn(n.Prefix) // a firewall of the image may admit only the heads
	}
	return netip.PrefixFrom(cmp.Or(own, n.NSIP), n.Prefix.Bits()), *cmp.Or(n.MTU, new(1500))
}

// copyCluster keeps only the authority, which the initrds trust. So the tokens and host keys of the machine have no value outside.
func (c *cluster) copyCluster(head netip.Addr) {
	key := func() []byte { return []byte(rand.Text() + rand.Text())[:32] }
	real, _ := c.real.Cluster()
	own := *real
	own.Secrets = inventory.Secrets{CACert: real.Secrets.CACert, CAKey: real.Secrets.CAKey, GossipKey: key(), BootKey: key(), IdentityKey: key(), BMCKey: key()}
	own.FrontendAddress = head
	own.DNSForwarders, own.DNSSecondaries = nil, nil
	c.tx.Put(&own)
}

// copyNode copies the node with its group and its version. The node has no pin, and no request for its next boot.
func (c *cluster) copyNode(v inventory.ImageVersion, h hardware) {
	image := c.image
	image.RolledBack = ""
	image.Promoted = inventory.Promotions{{Version: v.ID}}
	image.KernOpts = withoutConsole(image.KernOpts)
	c.tx.Put(&image)
	v.Image, v.Holders = image.ID, nil
	c.tx.Put(&v)

	card := c.card
	if card.Name != inventory.BootIF {
		card.Name = inventory.BootIF
		card.InterfaceSettings = inventory.InterfaceSettings{}
	}
	g := c.group
	g.Interfaces = []inventory.Interface{card}
	g.BMCSetup, g.Console, g.TorrentIF, g.Version = 0, false, nil, nil
	g.Netboot, g.Promoted = 0, image.Promoted
	g.KernOpts = withoutConsole(g.KernOpts)
	if h.layout != "" {
		g.Disks = &h.layout
	}
	c.tx.Put(&g)

	own := c.node.Interfaces[card.ID]
	n := inventory.Node{
		ID: c.node.ID, Name: c.node.Name, Group: g.ID, MAC: c.node.MAC, Interfaces: map[inventory.ID]inventory.Addresses{card.ID: own},
		KernOpts: kernopts.Join(withoutConsole(c.node.KernOpts), ownOptions(h)),
	}
	c.tx.Put(&n)
	if own.V4.IsValid() {
		c.tx.Put(&inventory.Owner{Addr: own.V4, Network: card.Network4, Type: inventory.OwnerNode, ID: n.ID, Iface: card.ID})
	}
	if own.V6.IsValid() {
		c.tx.Put(&inventory.Owner{Addr: own.V6, Network: card.Network6, Type: inventory.OwnerNode, ID: n.ID, Iface: card.ID})
	}
}

// withoutConsole removes the options console, because Linux writes only to the first of several serial ports.
func withoutConsole(options string) string {
	isConsole := func(option string) bool { return strings.HasPrefix(option, "console=") }
	return strings.Join(slices.DeleteFunc(kernopts.Split(options), isConsole), " ")
}

// ownOptions returns the kernel options of the test. With the journal on the console, a failure has a cause without a login.
func ownOptions(h hardware) string {
	options := "luna_test=1 console=" + h.SerialPort() + " systemd.journald.forward_to_console=1 systemd.show_status=0"
	if !h.KVM {
		options += " no_timer_check systemd.default_device_timeout_sec=180" // an emulated machine on a busy head is slow
	}
	return options
}

// copySetup copies the accounts, adds a key for root, and copies the files as the real node would get them. It returns the errors
// of templates.
func (c *cluster) copySetup(key string) (problems []string) {
	for a := range c.real.Accounts() {
		c.tx.Put(a)
	}
	real, _ := c.real.Account("root")
	root := *cmp.Or(real, &inventory.Account{ID: c.real.NewID(), Name: "root"})
	root.SSHKeys = new(strings.Join(append(root.Keys(), key), "\n"))
	c.tx.Put(&root)
	setup, problems := templates.New(&c.real.Inventory).Setup(&c.node)
	for _, f := range setup.Files {
		c.tx.Put(&inventory.File{ID: c.real.NewID(), Name: f.Path, FileSettings: settingsOf(f)})
	}
	return problems
}

func settingsOf(f plan.File) inventory.FileSettings {
	return inventory.FileSettings{
		Content: inventory.FileContent(f.Content), Link: &f.Link, Secret: f.Secret, Reload: &f.Reload,
		Owner: new(strings.TrimSuffix(f.Owner+":"+f.Group, ":")), Mode: new(fmt.Sprintf("%04o", f.Mode)),
	}
}

func (c *cluster) commit() *inventory.Inventory {
	inventory.SkipIDs(c.tx, c.real.NewID())
	c.tx.Enter(inventory.FormatVersion, time.Now().UTC())
	return c.tx.Commit(1)
}
