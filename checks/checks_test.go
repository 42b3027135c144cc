package checks

import (
	"errors"
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func says(text string, err error) Check {
	return func(inventory.Command, *inventory.Inventory, *inventory.Inventory) ([]string, error) {
		return []string{text}, err
	}
}

func TestRun(t *testing.T) {
	refusal := errors.New("refused")
	head := Head{Kernels: says("kernel", nil), Ports: says("port", nil), Role: says("role", refusal)}
	c, inv := inventory.Apply{}, inventory.Empty()
	if got, err := head.Run(Hint, c, inv, nil); err != nil || !slices.Equal(got, []string{"kernel", "port"}) {
		t.Errorf("the hints are %q, %v", got, err)
	}
	if got, err := head.Run(Fault, c, inv, inv); got != nil || !errors.Is(err, refusal) {
		t.Errorf("a refused command gets %q, %v", got, err)
	}
	// Absent is nil, because it asks the other heads, which most commands do not need.
	if got, err := head.Run(Effect, c, inv, inv); got != nil || err != nil {
		t.Errorf("a command without a change has the effects %q, %v", got, err)
	}
}
