package view

import (
	"fmt"
	"io"
	"reflect"
	"strings"
)

// FormatNames is the additional output format of lists.
const FormatNames = "names"

// WriteNames writes one line for each struct in a slice: its field Name, or MAC for a machine without a name.
func WriteNames(w io.Writer, list any) error {
	objects := reflect.ValueOf(list)
	field, ok := objects.Type().Elem().FieldByName("Name")
	if !ok {
		field, ok = objects.Type().Elem().FieldByName("MAC")
	}
	if !ok {
		return fmt.Errorf("the list %T has no names", list)
	}
	var lines strings.Builder
	for _, o := range objects.Seq2() {
		fmt.Fprintln(&lines, o.FieldByIndex(field.Index))
	}
	_, err := io.WriteString(w, lines.String())
	return err
}
