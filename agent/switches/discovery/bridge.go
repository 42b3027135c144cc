package discovery

import (
	"net"
	"slices"
	"strings"

	"github.com/gosnmp/gosnmp"

	"github.com/clustervision/luna/inventory"
)

// bridge is the bridge table of a switch, or of one VLAN.
type bridge struct {
	column     string                  // of the addresses
	macs       map[int][]inventory.MAC // by port number
	interfaces map[int]int             // index of the interface by port number, as the switch claims
}

// row is a row of a bridge table.
type row struct {
	index []int
	port  int
}

// tableColumns returns the columns that can have the bridge table: the configured column, and those of the standards.
func tableColumns(configured string) []string {
	first, standard := "."+strings.Trim(configured, "."), []string{dot1qTpFdbPort, dot1dTpFdbPort}
	for i, column := range standard {
		if strings.HasPrefix(column+".", first+".") { // the column or its whole table
			return []string{column, standard[1-i]}
		}
	}
	return append([]string{first}, standard...)
}

// bridge reads the first column with addresses, and the interfaces of the ports.
func (a *agent) bridge(columns ...string) (b bridge, err error) {
	numbered := false // the index of a row is a counter
	for _, c := range columns {
		var rows []row
		err := a.walk(c, func(index []int, v gosnmp.SnmpPDU) {
			if port := number(v); port > 0 { // 0: the port is unknown
				rows = append(rows, row{index, port})
			}
		})
		address := addressInIndex(c, rows)
		if numbered = c == dot1dTpFdbPort && len(rows) > 0 && len(rows[0].index) == 1; numbered && err == nil {
			var macs map[int]inventory.MAC
			macs, err = column(a, dot1dTpFdbAddress, macValue)
			address = func(index []int) inventory.MAC { return macs[index[0]] }
		}
		if err != nil {
			return b, err
		}
		b.column, b.macs = c, map[int][]inventory.MAC{}
		for _, r := range rows {
			if mac := address(r.index); mac != "" {
				b.macs[r.port] = append(b.macs[r.port], mac)
			}
		}
		if len(b.macs) > maxPorts {
			return b, errTooLarge
		}
		if len(b.macs) > 0 {
			break
		}
	}
	if b.interfaces, err = column(a, dot1dBasePortIfIndex, number); err != nil || !numbered {
		return b, err
	}
	// FortiSwitch counts the rows of the table of ports, too. Without the column for their numbers, the number of a port is the
	// index of its interface.
	numbers, err := column(a, dot1dBasePort, number)
	byRow := b.interfaces
	b.interfaces = map[int]int{}
	for row, index := range byRow {
		if port, ok := numbers[row]; ok {
			b.interfaces[port] = index
		} else {
			b.interfaces[index] = index
		}
	}
	return b, err
}

// addressInIndex returns a function that finds the MAC address in the index of a row. The address is the last six numbers. Some
// switches send its length before the address, and others append a counter (Zyxel IES).
func addressInIndex(column string, rows []row) func(index []int) inventory.MAC {
	const withExtra = 1 + macLength + 1 // VLAN, address, and the length or the counter
	counted := column == dot1qTpFdbPort && slices.ContainsFunc(rows, func(r row) bool { return len(r.index) == withExtra && r.index[1] != macLength })
	return func(index []int) inventory.MAC {
		if counted {
			index = index[:len(index)-1]
		}
		if len(index) < macLength {
			return ""
		}
		var b []byte
		for _, n := range index[len(index)-macLength:] {
			if n > 255 {
				return ""
			}
			b = append(b, byte(n))
		}
		return macOf(b)
	}
}

// macValue returns a value that is a MAC address, or "".
func macValue(v gosnmp.SnmpPDU) inventory.MAC {
	b, _ := v.Value.([]byte)
	return macOf(b)
}

// macOf returns the MAC address of a machine, or "".
func macOf(b []byte) inventory.MAC {
	mac, err := inventory.ParseMAC(net.HardwareAddr(b).String())
	if err != nil || len(b) != macLength {
		return ""
	}
	return mac
}
