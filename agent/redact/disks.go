package redact

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/inventory"
)

// splitLayout returns disk layouts with masked mount options, and the values in these options. A text with mount options also
// loses its comments, which may have earlier options.
func splitLayout(text string) (public string, values []string) {
	if !strings.Contains(text, "options") {
		return text, nil
	}
	var tree any
	if yaml.Unmarshal([]byte(text), &tree) != nil {
		return inventory.Masked, nil
	}
	tree = rewrite(tree, "", func(field, list string) string {
		if field != "options" {
			return list
		}
		for option := range strings.SplitSeq(list, ",") {
			_, value, _ := strings.Cut(option, "=")
			values = append(values, value)
		}
		return inventory.Masked
	})
	masked, err := yaml.Marshal(tree)
	if err != nil {
		return inventory.Masked, values
	}
	return string(masked), values
}
