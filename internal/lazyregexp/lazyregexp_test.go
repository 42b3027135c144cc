package lazyregexp

import "testing"

func panics(f func()) (did bool) {
	defer func() { did = recover() != nil }()
	f()
	return false
}

func TestOnlyTestsCompileAtOnce(t *testing.T) {
	if !panics(func() { New("(") }) {
		t.Error("a test accepts an invalid expression")
	}
	inTest = false
	defer func() { inTest = true }()
	invalid := New("(")
	if !panics(func() { invalid.MatchString("") }) {
		t.Error("the first use accepts an invalid expression")
	}
	if got := New(`\d+`).FindString("node017"); got != "017" {
		t.Errorf("got %q, want 017", got)
	}
}
