package cli

import (
	"strings"
	"testing"
)

func TestSimilarNames(t *testing.T) {
	known := strings.Fields("node001 node002 node010 login")
	for missing, want := range map[string]string{
		"node1 node2": "node001 node002", "node0010": "node010", "node003": "", "logn": "login", "node1 node3": "node001", "rack1": "",
	} {
		if got := strings.Join(similarNames(strings.Fields(missing), known), " "); got != want {
			t.Errorf("%s: %q, want %q", missing, got, want)
		}
	}
}
