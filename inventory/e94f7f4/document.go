package e94f7f4

import (
	"bytes"
	"encoding/json"
)

// Document translates a document in JSON. A malformed document is returned unchanged: the next reader reports the error.
func Document(b []byte) []byte {
	if !bytes.Contains(b, []byte(`"seed_seconds"`)) && !bytes.Contains(b, []byte(`"start"`)) {
		return b // a large document is not parsed twice without need
	}
	var sections map[string]json.RawMessage
	if json.Unmarshal(b, &sections) != nil {
		return b
	}
	out := object{}
	for name, section := range sections {
		out[name] = section
	}
	var cluster object
	if decode(sections["cluster"], &cluster) == nil {
		delete(cluster, "seed_seconds")
		out["cluster"] = cluster
	}
	var networks map[string]object
	if decode(sections["networks"], &networks) == nil {
		for _, n := range networks {
			if r, ok := n["dhcp_range"]; ok {
				n["dhcp_range"] = rangeText(r)
			}
		}
		out["networks"] = networks
	}
	translated, err := json.Marshal(out)
	if err != nil {
		return b
	}
	return translated
}
