package main

import (
	"math"
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestSmallCluster boots with both methods. The test checks the traffic, and no times.
func TestSmallCluster(t *testing.T) {
	labtest.RequireRoot(t)
	bin, err := site.Bin()
	if err != nil {
		t.Fatal(err)
	}
	o := options{nodes: 4, racks: 2, heads: 2, rate: 100, uplink: 300, spread: 0.1, scale: 0.005, nginx: true, bin: bin}
	c, err := compare(t.Context(), o, 0)
	if err != nil {
		t.Fatal(err)
	}
	if ratio := float64(c.sizes.image) / (o.scale * imageSize); math.Abs(ratio-1) > 0.1 {
		t.Errorf("the image has %.2f of the wanted size", ratio)
	}
	kernels := 2 * (c.sizes.kernel + c.sizes.initrd)
	if c.luna.uplink < kernels+c.sizes.image || c.nginx.uplink < kernels+2*c.sizes.image {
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
	} {
		if got := o.ideal(s); got != want {
			t.Errorf("%+v: got %g s, want %g s", o, got, want)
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
