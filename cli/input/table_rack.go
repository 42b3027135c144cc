package input

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

const (
	rackColumn = "rack tag" // the key of a column. No interface can have this name
	rackKey    = "rack"     // begins the tags that guide the relay
	varsKey    = "vars."    // before the name of a variable
)

var notInTag = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// RackTag returns the tag for the name of a rack, or "" for a name without letters and digits. "R 3" gives rackR-3, and "Rack 3" rack3.
func RackTag(name string) string {
	if isRackTag(name) {
		name = name[len(rackKey):]
	}
	name = strings.Trim(notInTag.ReplaceAllString(name, "-"), "._-")
	if name == "" {
		return ""
	}
	tag := rackKey + name
	return tag[:min(len(tag), inventory.MaxName)]
}

func isRackTag(tag string) bool { return strings.HasPrefix(strings.ToLower(tag), rackKey) }

// marksNodes reports whether a value in the column makes a row a node. A rack alone is a heading.
func (c column) marksNodes() bool { return c.key != "" && c.key != rackColumn }

// setRack gives a node the tag of a rack in place of those of other racks.
func (t *tableReader) setRack(name string, n *inventory.Patch[inventory.NodeSpec], tag string) error {
	if tag == "" {
		return nil
	}
	tags := n.Value.Tags
	if !n.Has("tags") {
		has, err := t.tagsOf()
		if err != nil {
			return err
		}
		tags = has[name]
	}
	if slices.Contains(tags, tag) {
		return nil
	}
	return setJSON(n, "tags", append(slices.DeleteFunc(slices.Clone(tags), isRackTag), tag))
}

func setJSON(n *inventory.Patch[inventory.NodeSpec], key string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return n.Set(key, b)
}
