package hardware_test

import (
	"fmt"
	"testing"

	"github.com/clustervision/luna/node/hardware"
)

func TestCompareBIOS(t *testing.T) {
	got := hardware.CompareBIOS(map[string]map[string]string{
		"n1": {"SMT": "", "Serial": "1", "Turbo": "On", "Pair": "a", "Card1": "x"},
		"n2": {"SMT": "On", "Serial": "2", "Turbo": "On", "Pair": "b"},
		"n3": {"SMT": "On", "Serial": "3", "Turbo": "Off"},
	}, map[string]bool{"n1": true})
	if text, want := fmt.Sprint(got.Differences, got.Individual), `[{n1 Pair a  []} {n1 SMT "" On []}] [Serial]`; text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}
