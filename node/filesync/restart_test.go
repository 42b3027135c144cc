package filesync

import "testing"

func TestBusID(t *testing.T) {
	for cards, want := range map[string]string{
		"0x1af4 0x1041\n":                "01:1a:f4:10:41",
		"0x15b3 0x101d\n0x15b3 0x101d\n": "01:15:b3:10:1d",
		"0x15b3 0x101d\n0x8086 0x1572\n": "", // the node needs the drivers of both cards
		" \n":                            "", // USB
		"":                               "",
	} {
		if got := busID(cards); got != want {
			t.Errorf("cards %q: got %q, want %q", cards, got, want)
		}
	}
}
