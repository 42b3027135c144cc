package inventory

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestInvalidDocuments verifies the errors for malformed documents.
func TestInvalidDocuments(t *testing.T) {
	long, many := strings.Repeat("x", MaxScript+1), func(n int, format string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(format, i)
		}
		return strings.Join(items, ",")
	}
	for _, tc := range []struct{ document, want string }{
		{`{}`, "the file's format is 0"},
		{`{"luna":2}`, "the file's format is 2"},
		{`{"luna":1,"cluster":{"frontend_port":0}}`, "[1..65535]"},
		{`{"luna":1,"cluster":{"user":"a\nb"}}`, "user must be one line"},
		{`{"luna":1,"networks":{"n":{"network":"10.0.0.0/31"}}}`, "[1..30]"},
		{`{"luna":1,"networks":{"n":{"dhcp_range":"10.0.0.9-10.0.0.1"}}}`, "Wrong range"},
		{`{"luna":1,"networks":{"n":{"dhcp_range":"10.0.0.9"}}}`, "is not a range"},
		{`{"luna":1,"networks":{"n":{"dhcp_range":{"start":"10.0.0.1","end":"10.0.0.9"}}}}`, "a text is needed, not a JSON object"},
		{`{"luna":1,"networks":{"n":{"reservedips+":[` + many(10_001, `"10.0.0.%d"`) + `]}}}`, "is not an IP address"},
		{`{"luna":1,"networks":{"n":{"reservedips+":[` + strings.Repeat(`"10.0.0.1",`, 10_000) + `"10.0.0.1"]}}}`, "at most 10000"},
		{`{"luna":1,"networks":{"a.-b":{}}}`, "begins or ends with '-'"},
		{`{"luna":1,"osimages":{"o":{"path":"relative"}}}`, "must be an absolute path"},
		{`{"luna":1,"osimages":{"o":{"kernver":"6.1\nreboot"}}}`, "kernver must be one line"},
		{`{"luna":1,"osimages":{"o":{"kernmodules":"` + long + `"}}}`, "at most"},
		{`{"luna":1,"bmcsetups":{"b":{"userid":99}}}`, "[1..63]"},
		{`{"luna":1,"bmcsetups":{"b":{"userid":0}}}`, "[1..63]"},
		{`{"luna":1,"bmcsetups":{"b":{"netchannel":16}}}`, "[1..15]"},
		{`{"luna":1,"bmcsetups":{"b":{"password":"a\nb"}}}`, "password must be one line"},
		{`{"luna":1,"bmcsetups":{"b":{"user":"a\r"}}}`, "user must be one line"},
		{`{"luna":1,"groups":{"g":{"interfaces":{"eth 0":{}}}}}`, "cannot name an interface"},
		{`{"luna":1,"groups":{"g":{"interfaces":{"enp129s0f1np1.100":{}}}}}`, "at most 15 characters"},
		{`{"luna":1,"groups":{"g":{"interfaces":{"BOOTIF":{"net":"cluster"}}}}}`, `unknown field "net"`},
		{`{"luna":1,"groups":{"g":{"interfaces":{` + many(101, `"i%d":{}`) + `}}}}`, "at most 100"},
		{`{"luna":1,"switches":{"s":{"oid":"x"}}}`, "is not an OID"},
		{`{"luna":1,"switches":{"s-":{}}}`, "begins or ends with '-'"},
		{`{"luna":1,"switches":{"s":{"rw":"a\u2028b"}}}`, "rw must be one line"},
		{`{"luna":1,"switches":{"s":{"read":"a\u0000"}}}`, "read must be one line"},
		{`{"luna":1,"nodes":{"we ird":{}}}`, "cannot name a node"},
		{`{"luna":1,"nodes":{"x..y":{}}}`, "no part between dots is empty"},
		{`{"luna":1,"nodes":{"x.":{}}}`, "no part between dots is empty"},
		{`{"luna":1,"nodes":{"x-.y":{}}}`, "begins or ends with '-'"},
		{`{"luna":1,"nodes":{"n":{"colour":"red"}}}`, `unknown field "colour"`},
		{`{"luna":1,"nodes":{"n":{"tags":["a b"]}}}`, "cannot be a tag"},
		{`{"luna":1,"nodes":{"n":{"tags+":["a,b"]}}}`, "cannot be a tag"},
		{`{"luna":1,"nodes":{"n":{"tags+":[` + many(101, `"t%d"`) + `]}}}`, "at most 100"},
		{`{"luna":1,"nodes":{"n":{"comment+":["a"]}}}`, "'comment' is not a list"},
		{`{"luna":1,"nodes":{"n":{"comment":"` + long + `"}}}`, "at most"},
		{`{"luna":1,"nodes":{"n":{"mac":"00:00:00:00:00:00"}}}`, "address of zeros"},
		{`{"luna":1,"nodes":{"n":{"mac":"ff:ff:ff:ff:ff:ff"}}}`, "address of a group"},
		{`{"luna":1,"nodes":{"n":{"mac":"01:00:5e:00:00:01"}}}`, "address of a group"},
	} {
		var d Document
		err := json.Unmarshal([]byte(tc.document), &d)
		if err == nil {
			err = d.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%.200s: got %v, want %s", tc.document, err, tc.want)
		}
	}
}

// TestPatchInJSON verifies that a missing field, null and a value remain distinct after reading and writing.
func TestPatchInJSON(t *testing.T) {
	for _, text := range []string{
		`{}`, `{"mac":null,"switch":null,"tags":[]}`, `{"group":"g","mac":"52:54:00:00:00:01","tags":["a"],"comment":""}`,
		`{"tags+":["gpu"],"tags-":["spare"]}`,
	} {
		var p Patch[NodeSpec]
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			t.Fatal(err)
		}
		back, err := json.Marshal(p)
		if err != nil || string(back) != text {
			t.Errorf("%s became %s, %v", text, back, err)
		}
	}
}

func TestPatchInto(t *testing.T) {
	n := NodeSettings{Tags: []string{"gpu", "spare"}, Comment: new("old"), LocalBoot: true}
	var p Patch[NodeSpec]
	if err := json.Unmarshal([]byte(`{"comment":null,"tags+":["big","gpu"],"tags-":["spare"]}`), &p); err != nil {
		t.Fatal(err)
	}
	p.Into(&n)
	if got, want := fmt.Sprint(n.Tags, n.Comment == nil, n.LocalBoot), "[big gpu] true true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestEditOfSeveralObjects verifies the limits of a patch for many objects.
func TestEditOfSeveralObjects(t *testing.T) {
	address := Given(SwitchSpec{Addr: netipAddr("10.0.0.9")})
	if _, err := Edit([]string{"a", "b"}, address, false); err == nil || !strings.Contains(err.Error(), "write a '+' behind the address") {
		t.Errorf("one address for two switches: %v", err)
	}
	d, err := Edit([]string{"a", "b"}, address, true)
	if err != nil || d.Switches["b"].Value.Addr != netipAddr("10.0.0.10") {
		t.Errorf("got %v, %v", d.Switches["b"].Value.Addr, err)
	}
	names := make([]string, 10_000)
	if _, err := Edit(names, Given(NodeSpec{Comment: new(strings.Repeat("x", 10_000))}), false); err == nil || !strings.Contains(err.Error(), "for 10000 objects") {
		t.Errorf("a long comment for many nodes: %v", err)
	}
}

func TestMask(t *testing.T) {
	d := Document{
		BMCSetups: Objects[BMCSettings]{"b": Given(BMCSettings{User: "u", Password: "secret"})},
		Switches: Objects[SwitchSpec]{
			"s": Given(SwitchSpec{RW: "public"}, "read"), "t": Given(SwitchSpec{OID: ".1.3"}),
		},
	}
	d.Mask()
	want := `{"luna":0,"bmcsetups":{"b":{"user":"u","password":"********"}},"switches":{"s":{"read":"","rw":"********"},"t":{"oid":".1.3"}}}`
	if raw, _ := json.Marshal(d); string(raw) != want {
		t.Errorf("%s, want %s", raw, want)
	}
	community := func(text string) Patch[SwitchSpec] {
		return Given(SwitchSpec{RW: text})
	}
	was, is := MaskChange(community("one"), community("two"))
	if was.(Patch[SwitchSpec]).Value.RW != Masked || is.(Patch[SwitchSpec]).Value.RW != Masked+" (another)" {
		t.Errorf("a change of a community shows %v and %v", was, is)
	}
}
