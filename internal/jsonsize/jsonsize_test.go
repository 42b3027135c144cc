package jsonsize

import "testing"

func TestOf(t *testing.T) {
	for text, want := range map[string]Size{
		``:                             {},
		`7`:                            {},
		`{}`:                           {1, 0, 1},
		`[1, 2] [3]`:                   {3, 0, 1},
		`{"a":[],"b":{"c":",[\"{"}}`:   {4, 2, 2},
		"{\"a\":1,\"a\":[\"\xff\",2]}": {4, 2, 2},
		`[[[1,2 x,3`:                   {4, 1, 3},
	} {
		if got := Of([]byte(text)); got != want {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
}
