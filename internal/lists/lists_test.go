package lists

import (
	"slices"
	"strconv"
	"testing"
)

func TestMap(t *testing.T) {
	if got := Map([]int{2, 1}, strconv.Itoa); !slices.Equal(got, []string{"2", "1"}) {
		t.Errorf("got %q", got)
	}
	if got := Map([]int{}, strconv.Itoa); got != nil {
		t.Errorf("an empty list gives %#v, want nil", got)
	}
}

func TestAppendNew(t *testing.T) {
	if got := AppendNew([]int{2, 1}, 3, 1, 3, 0); !slices.Equal(got, []int{2, 1, 3, 0}) {
		t.Errorf("got %v", got)
	}
}

func TestWithout(t *testing.T) {
	list := []int{3, 1, 2, 1}
	if got := Without(list, []int{1, 4}); !slices.Equal(got, []int{3, 2}) {
		t.Errorf("got %v", got)
	}
	if !slices.Equal(list, []int{3, 1, 2, 1}) {
		t.Errorf("the list has changed to %v", list)
	}
}
