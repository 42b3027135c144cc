package input

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory/hostlist"
)

// The columns of the factory login of a BMC. No message may quote their values.
const (
	userKey     = "bmc_user"
	passwordKey = "bmc_password"
)

// The texts that a spreadsheet writes to CSV after it has taken a password for something else.
var (
	exponent    = regexp.MustCompile(`^-?[0-9]([.,][0-9]+)?E[-+][0-9]{2,3}$`)
	changedText = regexp.MustCompile(`^(` + strings.Join([]string{
		`[1-9][0-9]{14}0+`,                    // a number keeps 15 digits
		`-?[0-9]+([.,][0-9]+)+%?`,             // without the zeros at the end
		`[0-9]{1,2}(:[0-9]{2}){1,2}( [AP]M)?`, // a time
		`TRUE|FALSE|WAHR|FALSCH|VRAI|FAUX|WAAR|ONWAAR`,
		`#(NV|WERT!|BEZUG!|ZAHL!|NOM\?|VALEUR!|NAAM\?|WAARDE!)|Err:5[0-9]{2}`,
		`'[0-9]+`, // the apostrophe can be the mark for a text
	}, "|") + `)$`)
	// plainNumber matches a number that may have lost its leading zeros.
	plainNumber = regexp.MustCompile(`^[1-9][0-9]*$`)
)

// checkLogin returns an error if a cell of a login may differ from what the user has meant.
func (t *tableReader) checkLogin(r row, i int) error {
	cell := r.cell(i)
	if noValue.MatchString(cell) {
		return nil
	}
	switch t.columns[i].key {
	case userKey:
		if strings.ContainsAny(cell, "/\\:;,|= \t\n\u00a0") {
			return errors.New("the cell seems to have a user and a password: move the passwords to a column 'BMC Password'")
		}
	case passwordKey:
		return t.checkPassword(r, i)
	}
	return nil
}

func (t *tableReader) checkPassword(r row, i int) error {
	const retype = "format the column as text, and type the password again"
	cell := r.cell(i)
	isCSV := r.columns != nil
	isDate := date.MatchString(cell) && digits.MatchString(cell)
	isIndented := slices.Contains(r.indented, i) && !slices.Contains(t.sheet.header.indented, i)
	switch {
	case r.kinds[i] == formulaCell:
		return errors.New("the password is the result of a formula: copy the column, and paste only its values")
	case r.kinds[i] == valueCell:
		return errors.New("the spreadsheet has made a number, a date or another value of the password: " + retype)
	case exponent.MatchString(cell):
		return errors.New("the spreadsheet has made a number of the password: " + retype)
	case isCSV && (isDate || changedText.MatchString(cell)):
		return errors.New("a spreadsheet seems to have converted the password: " + retype + `. If the password is right, write ="PASSWORD"`)
	case cell != r.cells[i] || isIndented:
		return errors.New(`the password begins or ends with a blank or an invisible character: remove it. If a blank belongs to the password, write ="PASSWORD "`)
	case isCSV && plainNumber.MatchString(cell):
		t.numeric = append(t.numeric, r.line)
	}
	return nil
}

// numericNote warns about the passwords of digits. CSV does not tell whether they are complete.
func (t *tableReader) numericNote() string {
	lines := make([]string, len(t.numeric))
	for i, line := range t.numeric {
		lines[i] = fmt.Sprint(line)
	}
	return fmt.Sprintf("the passwords in these lines are numbers, from which a spreadsheet removes leading zeros: %.200s. Compare them with the labels, or import the workbook",
		strings.Trim(hostlist.Compress(lines), "[]"))
}
