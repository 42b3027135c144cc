package inventory

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// ReadExport decodes a document from a head, and ignores the fields of later releases. Do not use ReadExport for the document of
// a user, in which an unknown field is a typing error.
func ReadExport(export []byte) (d Document, err error) {
	if json.Unmarshal(export, &d) == nil {
		return d, nil
	}
	var tree any
	dec := json.NewDecoder(bytes.NewReader(export))
	dec.UseNumber()
	if err := dec.Decode(&tree); err != nil {
		return d, err
	}
	dropUnknown(tree, reflect.TypeFor[Document]())
	known, err := json.Marshal(tree)
	if err != nil {
		return d, err
	}
	err = json.Unmarshal(known, &d)
	return d, err
}

// dropUnknown deletes the keys that the type t does not have from decoded JSON, at any depth.
func dropUnknown(tree any, t reflect.Type) {
	t = jsonType(t)
	members, _ := tree.(map[string]any)
	elements, _ := tree.([]any)
	switch t.Kind() {
	case reflect.Slice:
		for _, element := range elements {
			dropUnknown(element, t.Elem())
		}
	case reflect.Map:
		for _, member := range members {
			dropUnknown(member, t.Elem())
		}
	case reflect.Struct:
		table := fieldsOf(t)
		for name, member := range members {
			if i, ok := table.byName[name]; ok {
				dropUnknown(member, table.fields[i].Type)
			} else {
				delete(members, name)
			}
		}
	}
}
