package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

var notInName = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// nameFrom returns a valid name with room for a suffix. The result is "" for a text without letters and digits.
func nameFrom(text string) string {
	name := strings.TrimLeft(notInName.ReplaceAllString(text, "-"), "._-")
	return strings.TrimRight(name[:min(len(name), inventory.MaxName-7)], "._-")
}

// freeName returns the name, or the name with the lowest number for which isFree is true.
func freeName(name string, isFree func(string) bool) string {
	free := name
	for i := 2; !isFree(free); i++ {
		free = fmt.Sprintf("%s-%d", name, i)
	}
	return free
}

// distinctNames returns a different name for each text. A text that is a valid name keeps it.
func distinctNames(values []value) map[string]string {
	names := map[string]string{}
	taken := map[string]bool{}
	for _, v := range values {
		names[v.text] = v.text
		taken[v.text] = true
	}
	for _, text := range slices.Sorted(maps.Keys(names)) {
		if name := nameFrom(text); name != text {
			names[text] = freeName(cmp.Or(name, "unnamed"), func(name string) bool { return !taken[name] })
			taken[names[text]] = true
		}
	}
	return names
}

// nameImagesAndTags replaces the texts of images and tags with valid names, and lists each changed name.
func (c *converter) nameImagesAndTags() {
	var images, tags []value
	for _, n := range c.nodes {
		images = append(images, n.image)
		tags = append(tags, n.tags...)
	}
	imageNames := distinctNames(images)
	tagNames := distinctNames(tags)
	for _, n := range c.nodes {
		if name := imageNames[n.image.text]; name != n.image.text {
			reason := fmt.Sprintf("'%.80s' becomes the osimage %s", n.image.text, name)
			if _, exists := c.Existing.OSImages[name]; exists {
				reason += ", which exists already: check that it is the same image"
			}
			c.drop(n.name, n.image, reason)
			c.imageDirs[name] = c.imageDirs[n.image.text]
			n.image.text = name
		}
		for i, tag := range n.tags {
			if name := tagNames[tag.text]; name != tag.text {
				c.drop(n.name, tag, fmt.Sprintf("'%.80s' becomes the tag %s", tag.text, name))
				n.tags[i].text = name
			}
		}
	}
}

// hasText reports whether one of the values has the text.
func hasText(values []value, text string) bool {
	return slices.ContainsFunc(values, func(v value) bool { return v.text == text })
}
