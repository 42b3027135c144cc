package e94f7f4

import (
	"bytes"
	"encoding/json"
)

// object is a JSON object.
type object = map[string]any

// decode parses JSON without rounding large numbers.
func decode(b []byte, to any) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.UseNumber()
	dec.DisallowUnknownFields()
	return dec.Decode(to)
}

// rename gives a field a new name. An object with both names stays unchanged, so that the old name causes an error later.
func rename(o object, from, to string) {
	_, taken := o[to]
	if v, ok := o[from]; ok && !taken {
		o[to] = v
		delete(o, from)
	}
}

// rangeText converts {"start": A, "end": B} to "A-B". Every other value is returned unchanged.
func rangeText(v any) any {
	o, _ := v.(object)
	start, hasStart := o["start"].(string)
	end, hasEnd := o["end"].(string)
	switch {
	case !hasStart || !hasEnd || len(o) != 2:
		return v
	case start+end == "":
		return nil
	}
	return start + "-" + end
}
