package input

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"github.com/clustervision/luna/inventory"
)

func sample(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// readNodes returns the nodes of a table as NAME KEY=VALUE..., separated by " | ", and the notes.
func readNodes(t *testing.T, file string, o TableOptions) (nodes, notes string, err error) {
	t.Helper()
	o.Interfaces = []string{"BMC", "BOOTIF", "ib0", "eth1"}
	d, list, err := ReadTable("f", []byte(file), o)
	if err != nil {
		return "", "", err
	}
	var doc inventory.Document
	if err := json.Unmarshal(d.JSON, &doc); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, name := range doc.Nodes.Names() {
		var fields map[string]any
		b, _ := json.Marshal(doc.Nodes[name])
		if err := json.Unmarshal(b, &fields); err != nil {
			t.Fatal(err)
		}
		delete(fields, "interfaces")
		var words []string
		for key, v := range fields {
			words = append(words, fmt.Sprint(key, "=", v))
		}
		for iface, a := range doc.Nodes[name].Value.Interfaces {
			words = append(words, iface+"="+cmp.Or(a.V4, a.V6).String())
		}
		slices.Sort(words)
		all = append(all, strings.Join(append([]string{name}, words...), " "))
	}
	return strings.Join(all, " | "), strings.Join(list, "\n"), nil
}

func TestSheetsOfVendors(t *testing.T) {
	for file, tc := range map[string]struct{ nodes, notes string }{
		"empty-cell.tsv":   {"t01 bmc_mac=3c:ec:ef:20:00:01 mac=0c:42:a1:20:00:01 | t02 bmc_mac=3c:ec:ef:20:00:02", ""},
		"unicode-text.txt": {"u01 mac=0c:42:a1:23:00:01", ""},
		"delivery.csv": {
			"v01 bmc_mac=3c:ec:ef:22:00:01 mac=0c:42:a1:22:00:01 | v02 bmc_mac=3c:ec:ef:22:00:02 mac=0c:42:a1:22:00:03",
			"reading 'Hostname' as name, 'LAN1 MAC' as mac\nskipped columns: 'Pos', 'Serial No', 'LAN2 MAC'. --column 'TITLE=FIELD' reads a column",
		},
		// Written by openpyxl: a cover sheet, a hidden sheet, a header of two rows, merged cells, MAC addresses as numbers.
		"delivery.xlsx": {
			"v01 BMC=10.31.0.11 bmc_mac=3c:ec:ef:22:00:01 mac=0c:42:a1:22:00:01 port=11 switch=sw1 | " +
				"v02 bmc_mac=3c:ec:ef:22:00:02 mac=52:54:00:12:34:56 port=12 switch=sw1 | v03 mac=00:25:90:12:34:56 port=Eth1/3 switch=sw2",
			"reading 'Hostname' as name, 'LAN1 MAC' as mac\nskipped columns: 'Pos', K (no title). --column 'TITLE=FIELD' reads a column\nskipped lines: 10",
		},
	} {
		if nodes, notes, err := readNodes(t, sample(t, file), TableOptions{}); nodes != tc.nodes || notes != tc.notes {
			t.Errorf("%s: %v\ngot  %s\nwant %s\ngot  %s\nwant %s", file, err, nodes, tc.nodes, notes, tc.notes)
		}
	}
}

const (
	mac1, mac2, mac3 = "0c:42:a1:00:00:01", "0c:42:a1:00:00:02", "3c:ec:ef:00:00:03"
	withMAC          = "n1 mac=" + mac1
	withBoth         = "n1 bmc_mac=" + mac3 + " mac=" + mac1
)

// macs replaces M1, M2 and M3 with addresses.
var macs = strings.NewReplacer("M1", mac1, "M2", mac2, "M3", mac3)

func TestWaysToSaveATable(t *testing.T) {
	for name, tc := range map[string]struct{ file, want string }{
		"carriage returns":       {"name,mac\rn1,M1\r", withMAC},
		"mixed line ends":        {"name,mac\r\nn1,M1\rn2,\n", withMAC + " | n2"},
		"separator line":         {"sep=;\nname;mac\nn1;M1\n", withMAC},
		"bars":                   {"name | mac\nn1 | M1\n", withMAC},
		"commas in the title":    {"Racks 1, 2, 3, 4\n\"Acme\" 19\" racks\nHost name;MAC address\nn1;M1\n", withMAC},
		"labels in the title":    {"Name:,Example\nHost,files\n\nHostname,MAC\nn1,M1\n", withMAC},
		"numbered rows":          {"#,Hostname,MAC\n#1,n1,M1\n2,n2,\n", withMAC + " | n2"},
		"commented header":       {"#node,mac\nn1,M1\n#n2,M2\n", withMAC},
		"comment like a header":  {"# name,mac,port\nmac,name\nM1,n1\n", withMAC},
		"empty columns":          {",name,,mac,,\n0,n1,,M1,,\n,,,,,\n", withMAC},
		"empty first cell":       {"mac\tname\tbmc_mac\n\tn1\tM3\n", "n1 bmc_mac=" + mac3},
		"header of two lines":    {"Hostname,\"PXE\nMAC\",\"IPMI\nMAC address\"\nn1,M1,M3\n", withBoth},
		"header of two rows":     {",Host,iDRAC,\nName,MAC,MAC,IP\nn1,M1,M3,10.31.0.1\n", "n1 BMC=10.31.0.1 bmc_mac=" + mac3 + " mac=" + mac1},
		"words above the titles": {"BMC passwords,,BMC Information,\nHostname,MAC,MAC-Adresse,Password\nn1,M1,M3,x\n", strings.Replace(withBoth, " mac=", " bmc_password=x mac=", 1)},
		"name in the first row":  {"Hostname,BMC,,Host,\n,MAC,IP,MAC,IP\nn1,M3,,M1,\n", withBoth},
		"cards below MAC":        {",MAC Address,,\nHostname,BMC,LAN1,LAN2\nn1,M3,M1,M2\n", withBoth},
		"numbers of racks":       {"Rack,Hostname,MAC\n#1,n1,M1\n# 2,n2,M2\n#REF!,n3,\n# \"a\",\"b\" c\n", withMAC + " tags=[rack1] | n3"},
		"racks and variables":    {"Rack,Rack No,name,tags,vars.u,vars.sn\nA,,,,,\nRack 3,9,n1,gpu rack1,7,S1\nB/2,,n2,,,\n", "n1 tags=[gpu rack3] vars+=map[sn:S1 u:7] | n2 tags=[rackB-2]"},
		"footer":                 {"name,mac,BMC LAN1 MAC\nn1,0C 42 A1 00 00 01,M3\nNotes: all nodes tested\n", withBoth},
		"repeated header":        {"name,mac\nn1,M1\nname,mac\nn2,\n", withMAC + " | n2"},
		"sum beside the names":   {"pos,mac,name\n1,M1,n1\nTotal,1,\nTOTAL:,,1\n", withMAC},
		"sums and remarks":       {"name,mac,price\nn1,M1,5\n,,net\nTotal,,5\n", withMAC},
		"the first card":         {"Node,NIC2 MAC,NIC1 MAC,iLO MAC,IB MAC\nn1,M2,M1,M3,x\n", withBoth},
		"the boot card":          {"Node,eth0 MAC,PXE MAC\nn1,M2,M1\n", withMAC},
		"position in a chassis":  {"Node,Hostname\nA,n1\n", "n1"},
		"addresses":              {"Server name,IP Address,IPMI IP,IB0 IP\nn1,10.30.0.1,10.31.0.1,10.32.0.1\n", "n1 BMC=10.31.0.1 BOOTIF=10.30.0.1 ib0=10.32.0.1"},
		"words of fields":        {"NAME,Local Boot,Switch Port,Service Tag\nn1,Yes,11.0,X1\n", "n1 localboot=true port=11"},
		"no value":               {"name,mac,port,comment\nn1,n/a,-,-\n", "n1 comment=-"},
		"forced text":            {"name,mac\nn1,=\"0C42A1000001\"\n", withMAC},
		"quote within a cell":    {"name\tcomment\tmac\nn1\t19\" rack\tM1\n", "n1 comment=19\" rack mac=" + mac1},
		"invisible characters":   {"name\u00a0,mac,tags\n\u200bn1,\u00a0M1,a\u00a0b\n", withMAC + " tags=[a b]"},
		"ports like dates":       {"name,port\nn1,1/1/20\nn2,1.10\n", "n1 port=1/1/20 | n2 port=1.10"},
	} {
		if got, _, err := readNodes(t, macs.Replace(tc.file), TableOptions{}); got != tc.want {
			t.Errorf("%s: got %s, %v\nwant %s", name, got, err, tc.want)
		}
	}
}

func TestAmbiguousTables(t *testing.T) {
	for name, tc := range map[string]struct {
		file, refusal string
		columns       []string // with this option, the table gives withMAC
	}{
		"two kinds of cards":   {"name,Onboard MAC,LOM MAC\nn1,M2,M1\n", "f:1:18: the columns 'Onboard MAC' and 'LOM MAC' both mean mac", []string{"lom mac=mac"}},
		"unknown card":         {"name,Mgmt MAC\nn1,M1\n", "f:1:6: column 'Mgmt MAC' can have the addresses of", []string{"Mgmt MAC=MAC"}},
		"same titles":          {"name,MAC,MAC\nn1,M2,M1\n", "f:1:10: column 'MAC' is there for the second time", []string{"B="}},
		"two names":            {"Name,Hostname,MAC\nR650,n1,M1\n", "the columns 'Name' and 'Hostname' both mean name", []string{"Name="}},
		"another language":     {"Lieferung\nRechner,MAC\nn1,M1\n", "f:2:1: no column is called 'name' or 'hostname' in 'Rechner, MAC'", []string{"Rechner=name"}},
		"warewulf.conf":        {"ipaddr: 10.0.0.1\nnfs:\n  export options: ro,sync\n", "this looks like YAML", nil},
		"YAML":                 {"c1:\n  mac: M1\n", "f:1:1: this looks like YAML", nil},
		"no header":            {"n1,M1\n", "f:1:1: no column is called 'name'", nil},
		"a value like a title": {"Rechner,Typ,MAC\nn1,Server,M1\nn2,Storage,M2\n", "f:1:1: no column is called 'name'", nil},
		"a second table":       {"name,mac\nn1,M1\n\nname,bmc_mac,mac\nn2,M3,M2\n", "f:4:6: column 'mac': Invalid MAC address 'bmc_mac'", nil},
		"unknown card above":   {",Management\nname,MAC\nn1,M1\n", "column 'Management MAC' can have the addresses of", []string{"B=mac"}},
		"other delimiter":      {"name,mac\nn1,M1\nn2 M2\n", "f:3:1: column 'name'", nil},
		"error as name":        {"name,mac\n#N/A,M1\n", "f:2:1: column 'name': '#N/A' is an error", nil},
		"open quote":           {"name,comment\nn1,\"a\nn2,b\n", "f:2:", nil},
		"moved cells":          {"name,comment\nn1,a, b\n", "f:2:7: 'b' stands in no column", nil},
		"date":                 {"name,port\nn1,01-Jan\n", "f:2:4: column 'port': '01-Jan' is a date", nil},
		"number":               {"name,MAC Address\nn1,5.254E+11\n", "f:2:4: column 'MAC Address': Invalid MAC address '5.254E+11': the spreadsheet", nil},
		"formula":              {"name,port\nn1,#REF!\n", "f:2:4: column 'port': '#REF!' is an error of the spreadsheet", nil},
		"other encoding":       {"name,comment\nn1,\xd1\xef\xe8\xf1\n", "f is not UTF-8 text: line 2 has another encoding", nil},
		"Windows-1252":         {"name;comment\rn1;\rn2;gr\xf6\xdfer\r", "line 3 has another encoding. Save the file as UTF-8, which Excel calls CSV UTF-8, or as xlsx", nil},
		"xls":                  {compoundMagic + "rest", "the old format xls", nil},
		"cut workbook":         {sample(t, "delivery.xlsx")[:3000], "f cannot be read as xlsx", nil},
		"binary":               {"\x7fELF\x00\x00\x01", "f is not UTF-8 text: line 1", nil},
	} {
		file := macs.Replace(tc.file)
		if got, _, err := readNodes(t, file, TableOptions{}); err == nil || !strings.Contains(err.Error(), tc.refusal) {
			t.Errorf("%s: got %s, %v\nwant %s", name, got, err, tc.refusal)
		}
		if got, _, err := readNodes(t, file, TableOptions{Columns: tc.columns}); tc.columns != nil && got != withMAC {
			t.Errorf("%s with %q: got %s, %v", name, tc.columns, got, err)
		}
	}
}

func TestColumnOption(t *testing.T) {
	for option, want := range map[string]string{
		"LAN2 MAC=mac": "mac=0c:42:a1:22:00:02 |", "Serial No=comment": "comment=S0001", "B=comment": "comment=S0001",
		"LAN3 MAC=mac": "no column has the title or the letter 'LAN3 MAC'", "Pos=prot": "'prot' is not a field", "Pos": "write TITLE=FIELD",
	} {
		if got, _, err := readNodes(t, sample(t, "delivery.csv"), TableOptions{Columns: []string{option}}); !strings.Contains(fmt.Sprint(got, err), want) {
			t.Errorf("%s: got %s, %v, want %s", option, got, err, want)
		}
	}
}

func workbook(t *testing.T, cells map[string]map[string]string) string {
	t.Helper()
	book := excelize.NewFile()
	for sheet, values := range cells {
		if _, err := book.NewSheet(sheet); err != nil {
			t.Fatal(err)
		}
		for cell, v := range values {
			if err := book.SetCellStr(sheet, cell, v); err != nil {
				t.Fatal(err)
			}
		}
	}
	b, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestSheetsOfAWorkbook(t *testing.T) {
	two := workbook(t, map[string]map[string]string{"A": {"A1": "name", "A2": "n1"}, "B": {"A1": "name", "B1": "mac", "A3": "n2", "B3": "x"}})
	for sheet, want := range map[string]string{"": "choose one with --sheet", "a": "n1<nil>", "B": "f:3:B: column 'mac'", "C": "f has no sheet 'C'"} {
		if got, _, err := readNodes(t, two, TableOptions{Sheet: sheet}); !strings.Contains(fmt.Sprint(got, err), want) {
			t.Errorf("sheet %q: got %s, %v, want %s", sheet, got, err, want)
		}
	}
}

func TestHeadingsAndFormulas(t *testing.T) {
	book := excelize.NewFile()
	read := func(errs ...error) string {
		b, err := book.WriteToBuffer()
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		nodes, notes, err := readNodes(t, b.String(), TableOptions{})
		return fmt.Sprint(nodes, "; ", notes, "; ", err)
	}
	got := read(book.SetSheetCol("Sheet1", "A1", &[]string{"name", "Rack1", "n1", "n2"}), book.SetSheetCol("Sheet1", "B1", &[]string{"mac", "", mac1}), book.MergeCell("Sheet1", "A2", "B2"))
	if want := withMAC + " | n2; skipped lines: 2\nrows with only a name are nodes, too: n2. Begin a heading with #; <nil>"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if _, _, err := readNodes(t, sample(t, "formula.xlsx"), TableOptions{}); err == nil || !strings.Contains(err.Error(), "f:2:B: column 'mac': the formula has no stored result") {
		t.Errorf("got %v", err)
	}
}

func TestCompleteRowAsCommentIsNamed(t *testing.T) {
	_, notes, err := readNodes(t, "comment,name\n#2 PSU bad,a\n# remark\nok,b\n", TableOptions{})
	if err != nil || !strings.HasSuffix(notes, "skipped lines: 2") {
		t.Errorf("the notes are %q (%v)", notes, err)
	}
}
