package inventory

import "testing"

func TestKernoptsOfEarlierFormats(t *testing.T) {
	var p Patch[NodeSettings]
	if err := p.UnmarshalJSON([]byte(`{"kernopts+": "a=2 b", "kernopts-": "c"}`)); err != nil {
		t.Fatal(err)
	}
	for format, want := range map[int]string{formatOrderedKernopts - 1: "a=1 c=1 a=2 b", formatOrderedKernopts: "a=1 b a=2 b"} {
		n := NodeSettings{KernOpts: "a=1 b c=1"}
		p.IntoFormat(&n, format)
		if n.KernOpts != want {
			t.Errorf("format %d: got %q, want %q", format, n.KernOpts, want)
		}
	}
}
