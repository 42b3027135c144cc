package bounded

import (
	"errors"
	"strings"
	"testing"
)

func TestReadAll(t *testing.T) {
	if b, err := ReadAll(strings.NewReader("abc"), 3); string(b) != "abc" || err != nil {
		t.Errorf("at the limit: %q, %v", b, err)
	}
	if b, err := ReadAll(strings.NewReader("abcd"), 3); b != nil || !errors.Is(err, ErrTooLong) {
		t.Errorf("above the limit: %q, %v", b, err)
	}
}
