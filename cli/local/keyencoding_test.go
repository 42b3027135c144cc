package local

import (
	"slices"
	"testing"
)

func TestLatin1InKeys(t *testing.T) {
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	var k Keys
	k.add("f", "command=\"/opt/\xf6\" "+key+"\n"+key+" J\xf6rg", "", "")
	if !slices.Equal(k.Lines, []string{key + " J?rg"}) || len(k.LeftOut) != 1 {
		t.Errorf("got %+v", k)
	}
}
