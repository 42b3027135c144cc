package snmpsim

import (
	"encoding/hex"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/gosnmp/gosnmp"
)

// Load returns the text of a file for [Switch.Recording].
func Load(tb testing.TB, file string) string {
	tb.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		tb.Fatal(err)
	}
	return string(text)
}

// recorded returns the rows of a recording, in its order. A line has the form OID|TYPE|VALUE. Other types than numbers and
// strings become empty strings.
func recorded(text string) (list []row) {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimRight(line, "\r\n"), "|", 3)
		if len(fields) < 3 || strings.Trim(fields[0], ".0123456789") != "" {
			continue
		}
		v := gosnmp.SnmpPDU{Name: "." + fields[0], Type: gosnmp.OctetString, Value: []byte{}}
		switch fields[1] {
		case "2", "66":
			n, _ := strconv.ParseInt(fields[2], 10, 32)
			v.Type, v.Value = gosnmp.Integer, int(n)
		case "4":
			v.Value = []byte(fields[2])
		case "4x":
			v.Value, _ = hex.DecodeString(fields[2])
		}
		list = append(list, row{numbers(v.Name), v})
	}
	return list
}
