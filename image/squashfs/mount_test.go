package squashfs

import (
	"errors"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestMountParallel(t *testing.T) {
	for _, tt := range []struct {
		results []error
		want    []string
	}{
		{[]error{nil}, []string{"threads=percpu"}},
		{[]error{unix.EINVAL, nil}, []string{"threads=percpu", ""}},
		{[]error{unix.ENODEV}, []string{"threads=percpu"}},
	} {
		var got []string
		mount := func(_, _, _ string, _ uintptr, options string) error {
			got = append(got, options)
			return tt.results[len(got)-1]
		}
		err := mountParallel(mount, "device", "target")
		if !slices.Equal(got, tt.want) || !errors.Is(err, tt.results[len(tt.results)-1]) {
			t.Errorf("the kernel answers %v: got the options %q and the error %v", tt.results, got, err)
		}
	}
}
