package main

import (
	"math"
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestSmallCluster boots with all methods. The test checks the traffic, and no times.
func TestSmallCluster(t *testing.T) {
	labtest.RequireRoot(t)
	bin, err := site.Bin()
	if err != nil {
		t.Fatal(err)
	}
	o := options{nodes: 4, racks: 2, heads: 2, rate: 100, uplink: 300, spread: 0.1, scale: 0.005, nginx: true, ipv6: true, bin: bin}
	c, err := compare(t.Context(), o, 0)
	if err != nil {
		t.Fatal(err)
	}
	if ratio := float64(c.sizes.image) / (o.scale * imageSize); math.Abs(ratio-1) > 0.1 {
		t.Errorf("the image has %.2f of the wanted size", ratio)
	}
	kernels := 2 * (c.sizes.kernel + c.sizes.initrd)
	if min(c.luna.uplink, c.ipv6.uplink) < kernels+c.sizes.image || c.nginx.uplink < kernels+2*c.sizes.image {
		t.Errorf("files have bypassed the uplinks: %+v", c)
	}
}

func TestIdeal(t *testing.T) {
	s := sizes{kernel: 12e6, initrd: 8e6, image: 300e6}
	for o, want := range map[options]float64{
		{nodes: 24, heads: 3, rate: 80}:             16 + 30,
		{nodes: 24, heads: 3, rate: 80, spread: 10}: 16 + 30,
		{nodes: 24, heads: 3, rate: 80, spread: 20}: 20 + 2 + 30,
		{nodes: 1, heads: 3, rate: 80, spread: 20}:  2 + 30,

		{nodes: 24, heads: 3, rate: 80, racks: 3, uplink: 240}: 16 + 30,
		{nodes: 24, heads: 3, rate: 80, racks: 3, uplink: 40}:  32 + 60,
	} {
		if got := o.ideal(s); got != want {
			t.Errorf("%+v: got %g s, want %g s", o, got, want)
		}
	}
}

func TestLimitOfIPv6(t *testing.T) {
	o := options{nodes: 1, heads: 1, rate: 8, limit: 1.2}
	for seconds, passes := range map[float64]bool{109: true, 111: false} {
		c := median([]comparison{{sizes: sizes{image: 100e6}, luna: result{total: 100}, ipv6: result{total: seconds}}})
		if err := c.checkLimits(o); (err == nil) != passes {
			t.Errorf("%g s instead of 100 s: %v", seconds, err)
		}
	}
}

func TestVerify(t *testing.T) {
	root := t.TempDir()
	if err := (tree{"a": {1}}).write(root); err != nil {
		t.Fatal(err)
	}
	for _, other := range []tree{{"a": {2}}, {"b": {1}}} {
		if other.verify(root) == nil {
			t.Errorf("%v is accepted", other)
		}
	}
}

func TestWrongOptions(t *testing.T) {
	for want, change := range map[string]func(*options){
		"SCALE is NaN: use 0.001 to 10": func(o *options) { o.scale = math.NaN() },
		"SPREAD is -1: use 0 to 3600":   func(o *options) { o.spread = -1 },
		"RACKS is 5: use 0 to 4":        func(o *options) { o.racks = 5 },
	} {
		o := options{nodes: 4, heads: 1, rate: 10, scale: 1, runs: 1}
		change(&o)
		if err := o.check(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
