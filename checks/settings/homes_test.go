package settings

import (
	"strings"
	"testing"
)

func TestSharedHome(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"accounts":{"bob":{"uid":2000}}`))
	for fields, warns := range map[string]bool{
		`"uid":2001,"home":"/home/bob/"`:                        true,
		`"home":"/home/bob"`:                                    true,
		`"uid":2001,"home":"/root"`:                             true,
		`"uid":2001,"home":"/home/bob","shell":"/sbin/nologin"`: false,
		`"uid":2001`: false,
		`"uid":2001,"home":"/root","shell":"/sbin/nologin","ssh_keys":"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"`: true,
	} {
		got := review(t, m, document(t, "", `"accounts":{"ann":{`+fields+`}}`))
		if strings.Contains(got, "the same home") != warns || strings.HasPrefix(got, "refused") {
			t.Errorf("%s: got %q", fields, got)
		}
	}
}

func TestHomeInsideHome(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"accounts":{"bob":{"uid":2002,"home":"/home/p/bob"}}`))
	if got := review(t, m, document(t, "", `"accounts":{"p":{"uid":2001}}`)); !strings.HasPrefix(got, "the home of 'bob' is inside the home /home/p") {
		t.Errorf("got %q", got)
	}
}
