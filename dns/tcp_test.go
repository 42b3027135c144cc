package dns

import (
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/clustervision/luna/inventory"
)

// TestLongQuery verifies that a connection serves queries up to the limit, and ends with a longer query.
func TestLongQuery(t *testing.T) {
	s, _ := newServer(site(), inventory.ClusterSettings{})
	client := miekg.Client{Net: "tcp", Timeout: time.Minute}
	conn, err := client.Dial(start(t, s))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, test := range []struct {
		length   int
		answered bool
	}{{128, true}, {4096, true}, {4097, false}, {128, false}} {
		q := query("node001.cluster.", miekg.TypeA).SetEdns0(udpSize, false)
		padding := &miekg.EDNS0_PADDING{}
		q.IsEdns0().Option = []miekg.EDNS0{padding}
		padding.Padding = make([]byte, test.length-q.Len())
		m, _, err := client.ExchangeWithConn(q, conn)
		if answered := err == nil && len(m.Answer) == 1; answered != test.answered {
			t.Errorf("%+v: answered: %t, error: %v", test, answered, err)
		}
	}
}
