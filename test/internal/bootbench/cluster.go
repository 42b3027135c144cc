package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// cluster is the lab of one run. Both methods use the same hosts, links and files.
type cluster struct {
	*site.Site
	options  options
	tree     tree
	version  api.Version
	machines []machine // in the order of names and addresses
	uplinks  []*lab.Uplink
}

// machine is a node with its place in the cluster.
type machine struct {
	*lab.Node
	rack string // "": the switch of the heads
	turn int    // place in the order of the starts
}

// compare boots a cluster with each method. The seed selects the racks and the order of the starts.
func compare(ctx context.Context, o options, seed uint64) (comparison, error) {
	r, err := compareIn(ctx, site.Network, o, seed)
	if err != nil || !o.ipv6 {
		return r, err
	}
	o.nginx = false
	second, err := compareIn(ctx, site.Network6, o, seed)
	r.ipv6 = second.luna
	return r, err
}

// compareIn boots a new cluster with Luna, and then with nginx.
func compareIn(ctx context.Context, network netip.Prefix, o options, seed uint64) (r comparison, err error) {
	dir, err := os.MkdirTemp("/var/tmp", "luna-bootbench-")
	if err != nil {
		return r, err
	}
	l, err := lab.New(ctx, dir, "bootbench")
	if err != nil {
		return r, errors.Join(err, os.Remove(dir))
	}
	defer func() {
		err = errors.Join(err, l.Close())
		if err != nil || o.keep {
			fmt.Println("the logs are in", dir)
			return
		}
		err = os.RemoveAll(dir)
	}()
	if err := site.StubInstaller(l); err != nil { // the size of the generated initrd includes the installer
		return r, err
	}
	c, err := newCluster(ctx, l, network, o, seed)
	if err != nil {
		return r, err
	}
	if r.sizes, err = c.sizes(); err != nil {
		return r, err
	}
	if r.luna, err = c.measure(ctx, r.sizes, c.installWithLuna); err != nil || !o.nginx {
		return r, err
	}
	if err := c.changeToNginx(ctx); err != nil {
		return r, err
	}
	r.nginx, err = c.measure(ctx, r.sizes, installWithCurl)
	return r, err
}

// newCluster returns a cluster that is ready to boot with Luna.
func newCluster(ctx context.Context, l *lab.Lab, network netip.Prefix, o options, seed uint64) (*cluster, error) {
	bin, err := filepath.Abs(o.bin)
	if err != nil {
		return nil, err
	}
	s, err := site.NewIn(ctx, l, bin, o.heads, network)
	if err != nil {
		return nil, err
	}
	c := &cluster{Site: s, options: o, tree: newTree(o.scale)}
	if err := c.addMachines(ctx, seed); err != nil {
		return nil, err
	}
	for _, step := range []func(context.Context) error{c.addUplinks, c.Mesh, c.Settle, c.build, c.addNodes, c.shape} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// firmware returns the firmware of the nodes in all methods. A BIOS cannot boot over IPv6, and has a smaller boot loader.
func (o options) firmware() lab.Firmware {
	if o.ipv6 {
		return lab.UEFI
	}
	return lab.BIOS
}

func rackName(i int) string { return fmt.Sprint("rack", i+1) }

// addMachines creates the nodes. Racks, addresses and starts have independent orders.
func (c *cluster) addMachines(ctx context.Context, seed uint64) (err error) {
	random := rand.New(rand.NewPCG(seed, 0))
	places := random.Perm(c.options.nodes)
	for i, turn := range random.Perm(c.options.nodes) {
		m := machine{turn: turn}
		if c.options.racks > 0 {
			m.rack = rackName(places[i] % c.options.racks)
		}
		m.Node, err = c.Lab.Node(ctx, lab.NodeConfig{Name: fmt.Sprintf("node%03d", i+1), Network: m.rack, Firmware: c.options.firmware(), IPv6: c.IPv6})
		if err != nil {
			return err
		}
		c.machines = append(c.machines, m)
	}
	return nil
}

func (c *cluster) addUplinks(ctx context.Context) error {
	for i := range c.options.racks {
		u, err := c.Lab.Uplink(ctx, rackName(i), c.options.uplink)
		if err != nil {
			return err
		}
		c.uplinks = append(c.uplinks, u)
	}
	return nil
}

// shape limits the links of heads and nodes.
func (c *cluster) shape(ctx context.Context) error {
	var errs []error
	for _, h := range c.Heads {
		errs = append(errs, h.Shape(ctx, c.options.rate))
	}
	for _, m := range c.machines {
		errs = append(errs, m.Shape(ctx, c.options.rate))
	}
	return errors.Join(errs...)
}
