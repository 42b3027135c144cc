package input

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/clustervision/luna/inventory"
)

// wantLogin verifies that a table gives the node n1 a password, or is refused with a text after "!".
func wantLogin(t *testing.T, label, table, want string) {
	t.Helper()
	nodes, _, err := readNodes(t, table, TableOptions{})
	refusal, refused := strings.CutPrefix(want, "!")
	switch {
	case refused && (err == nil || !strings.Contains(err.Error(), refusal) || strings.Contains(err.Error(), "Kq7")):
		t.Errorf("%q: got %q, %v, want the error %q without the password", label, nodes, err, refusal)
	case !refused && (err != nil || nodes != "n1 bmc_password="+want):
		t.Errorf("%q: got %q, %v, want the password %q", label, nodes, err, want)
	}
}

func TestPasswordsInCSV(t *testing.T) {
	for cell, want := range map[string]string{
		"0123": "0123", "1e5": "1e5", "yes": "yes", "may": "may", "a b": "a b", "4817263": "4817263", "ＡＢ½": "ＡＢ½", `"a,""b"`: `a,"b`,
		`="1-Mar"`: "1-Mar", `=" a "`: " a ", ` "ab"`: "ab",
		"1E+05": "!a number", "1.00E-05": "!a number", "1234567890123450000": "!converted", "12.5": "!converted", "1-Mar": "!converted",
		"01/02/2024": "!converted", "12:30:00": "!converted", "TRUE": "!converted", "#NAME?": "!error of the spreadsheet", "#WERT!": "!converted",
		"'0123": "!converted", "Kq7 ": "!blank", " Kq7": "!blank", `" Kq7"`: "!blank", "Kq7\u00a0": "!blank", "\u00a0Kq7": "!blank",
		"Kq7\u200b": "!blank", "Kq7\xe4": "!not UTF-8 text: line 2",
	} {
		wantLogin(t, cell, "name,BMC Password\r\nn1,"+cell+"\r\n", want)
	}
	wantLogin(t, "blanks after all commas", "name, BMC Password\nn1, ab\n", "ab")
	_, notes, _ := readNodes(t, "name,bmc_password\nn1,4817263\nn2,04817263\nn3,=\"4817263\"\n", TableOptions{})
	if !strings.Contains(notes, "removes leading zeros: 2. ") {
		t.Errorf("the notes do not name exactly line 2: %s", notes)
	}
}

func TestPasswordsInWorkbooks(t *testing.T) {
	wantLogin(t, "password-number.xlsx", sample(t, "password-number.xlsx"), "!has made a number")
	for _, c := range []struct {
		value   any
		formula string
		format  string
		want    string
	}{
		{value: "04817263", want: "04817263"},
		{value: "1e5", format: "0.00", want: "1e5"},
		{value: "12345678901234567890", want: "12345678901234567890"},
		{value: "TRUE", format: "@", want: "TRUE"},
		{value: "1-Mar", want: "1-Mar"},
		{value: "Kq7 ", want: "!blank"},
		{value: 4817263, format: "00000000", want: "!has made a number"},
		{value: 4817263, format: "@", want: "!has made a number"},
		{value: 1.5, want: "!has made a number"},
		{value: true, want: "!has made a number"},
		{value: time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC), want: "!has made a number"},
		{value: 3, formula: "1+2", want: "!formula"},
	} {
		book := excelize.NewFile()
		err := book.SetSheetRow("Sheet1", "A1", &[]any{"name", "BMC Password"})
		if err == nil {
			err = book.SetSheetRow("Sheet1", "A2", &[]any{"n1", c.value})
		}
		if err == nil && c.formula != "" {
			err = book.SetCellFormula("Sheet1", "B2", c.formula)
		}
		if err == nil && c.format != "" {
			style, _ := book.NewStyle(&excelize.Style{CustomNumFmt: &c.format})
			err = book.SetCellStyle("Sheet1", "B2", "B2", style)
		}
		file, errWrite := book.WriteToBuffer()
		if err != nil || errWrite != nil {
			t.Fatal(err, errWrite)
		}
		wantLogin(t, c.want+" "+c.format, file.String(), c.want)
	}
}

func TestLoginInOneCell(t *testing.T) {
	wantLogin(t, "login-in-one-cell.csv", sample(t, "login-in-one-cell.csv"), "!a user and a password")
	for _, cell := range []string{"root:Kq7", "root Kq7", "ADMIN / Kq7", "root|Kq7", "\"root\nKq7\"", "root/Kq7Kq7Kq7Kq7Kq7Kq7"} {
		wantLogin(t, cell, "name,BMC User\nn1,"+cell+"\n", "!a user and a password")
	}
}

func TestSecretsInDocuments(t *testing.T) {
	for written, want := range map[string]string{
		"0123": "0123", "1e5": "1e5", "yes": "yes", "0x1F": "0x1F", "1_000": "1_000", "1.10": "1.10", "12:30": "12:30", "2024-03-01": "2024-03-01",
		"a#b": "a#b", "ab # a remark": "ab", "'#a !b' #c": "#a !b", "'null'": "null", "&shared ab\n    rw: *shared": "ab", "!!str 12": "12", "": "",
		"null": "warning", "~": "warning", "NULL": "warning",
		"#Kq7": "refused", "a #Kq7": "refused", "!Kq7": "refused", "!Kq7 b": "refused", "!!Kq7": "refused", "&Kq7": "refused",
		"{Kq7}": "refused", "[Kq7]": "refused", "*Kq7": "refused", "@Kq7": "refused",
		"&Kq7 ab": "refused", "! Kq7": "refused", ">2": "refused", "|-": "refused", ">-\n      ab": "ab", "'a: ! b'": "a: ! b",
	} {
		got := "refused"
		d, err := ParseDocument("f", []byte("luna: 1\nswitches:\n  s:\n    read: "+written+"\n    comment: c\n"))
		if err == nil {
			var doc inventory.Document
			if err := json.Unmarshal(d.JSON, &doc); err != nil {
				t.Fatal(err)
			}
			got = doc.Switches["s"].Value.Read + strings.Repeat("warning", len(d.Warnings))
		}
		if got != want || err != nil && strings.Contains(err.Error(), "Kq7") {
			t.Errorf("%s: got %q, %v, want %q", written, got, err, want)
		}
	}
}
