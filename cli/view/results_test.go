package view

import (
	"net/netip"
	"strings"
	"testing"
)

func TestResultWithSeveralAddresses(t *testing.T) {
	for _, c := range []struct{ addresses, text, want string }{
		{"10.0.0.1", "at @:623", "at 10.0.0.1:623"},
		{"10.0.0.2 10.0.0.1", "at @:623: no answer", "at 10.0.0.1-10.0.0.2 (port 623): no answer"},
		{"10.0.0.1 10.0.0.3", "at @:623", "at 10.0.0.1 and 1 other address (port 623)"},
		{"10.0.0.1 10.0.0.3 10.0.0.4", "at @", "at 10.0.0.1 and 2 other addresses"},
		{"fd00::1 fd00::2", "at [@]:623", "at fd00::1-fd00::2 (port 623)"},
	} {
		line := resultLine{text: strings.ReplaceAll(c.text, "@", ownAddress)}
		for address := range strings.FieldsSeq(c.addresses) {
			line.addresses = append(line.addresses, netip.MustParseAddr(address))
		}
		if got := line.sharedText(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.addresses, got, c.want)
		}
	}
}
