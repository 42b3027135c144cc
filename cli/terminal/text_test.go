package terminal

import (
	"slices"
	"testing"
)

func TestWrapLine(t *testing.T) {
	for _, tc := range []struct {
		line string
		want []string
	}{
		{"short", []string{"short"}},
		{"", []string{""}},
		{"a line of several words", []string{"a line of", "several", "words"}},
		{"n001,n002,n003", []string{"n001,n002,", "n003"}},
		{"0123456789abcdef", []string{"0123456789", "abcdef"}},
		{"ääääääääää ö", []string{"ääääääääää", "ö"}},
	} {
		if got := WrapLine(tc.line, 10); !slices.Equal(got, tc.want) {
			t.Errorf("%q: %q", tc.line, got)
		}
	}
}
