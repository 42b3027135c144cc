package input

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAddressesInTables(t *testing.T) {
	networks := map[string][]netip.Prefix{"BOOTIF": {netip.MustParsePrefix("10.97.0.0/16"), netip.MustParsePrefix("fd00::/64")}}
	for _, tc := range []struct{ file, columns, want string }{
		{sample(t, "mapping.csv"), "ADMIN_MAC=mac", "column 'ADMIN_IP' has addresses of the boot network"},
		{sample(t, "mapping.csv"), "ADMIN_MAC=mac ADMIN_IP=ip", "m1 BOOTIF=10.97.5.101"},
		{sample(t, "mapping.csv"), "ADMIN_MAC=mac ADMIN_IP=", "m1 mac="},
		{sample(t, "prefix.csv"), "", "m2 BOOTIF=10.97.5.102"},
		{"name,ip\nn1,10.97.0.1/24\n", "", "different prefix length than its network 10.97.0.0/16"},
		{"name,ip\nn1,10.98.0.1/16\n", "", "is in no network"},
		{"name,x\nn1,10.97.0.1/16\nn2,n/a\n", "", "column 'x' has addresses"},
		{"name,x\nn1,010.097.000.001\n", "", "column 'x' has addresses"},
		{"name,x\nn1,10.97.0.1\nn2,tbd\nn3,not yet\n", "", "column 'x' has addresses"},
		{"name,ip\nn1,010.097.000.001\n", "", "leading zeros can mean octal numbers. If they are decimal, write 10.97.0.1"},
		{"name,ip\nn1,tbd\n", "", "'tbd' is not an IP address"},
		{"name,bmc\nn1,10.1.0.1\nn2,tbd\n", "", "'tbd' is not an IP address"},
		{"name,ip,x\nn1,10.97.0.1,fd00::1\n", "", "column 'x' has addresses"},
		{"name,\nn1,10.97.0.1\n", "", "--column 'B=ip'"},
		{"name,\nn1,10.97.0.1\n", "B=ip", "n1 BOOTIF=10.97.0.1"},
		{"name,router,x\nn1,10.97.0.1,10.1.0.1\nn2,10.97.0.1,10.1.0.2\n", "", "n1 | n2"},
		{"name,ip,old\nn1,10.97.0.1,10.97.0.2\n", "", "n1 BOOTIF=10.97.0.1"},
		{"name,comment\nn1,a\x1b[31mb\n", "", "control character U+001B"},
	} {
		got, _, err := readNodes(t, tc.file, TableOptions{Columns: strings.Fields(tc.columns), Networks: networks})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%q with %q gives %q, want %q", tc.file, tc.columns, got, tc.want)
		}
	}
}
