package kernopts

import (
	"slices"
	"strings"
)

// isPageCount reports whether an option is a number of huge pages. The number applies to the last size before it.
func isPageCount(option string) bool { return nameOf(option) == "hugepages" }

func isPageSize(option string) bool {
	return strings.TrimPrefix(nameOf(option), "default_") == "hugepagesz"
}

// lacksPageCount reports whether a list has a size of huge pages that no count follows.
func lacksPageCount(list []string) bool {
	for _, option := range slices.Backward(list) {
		if isPageCount(option) || isPageSize(option) {
			return isPageSize(option)
		}
	}
	return false
}

// pageFilter reads the parts of a line in their order.
type pageFilter struct {
	size      string // the value of the last size of huge pages
	isRemoved bool   // the last size is removed
}

// filter returns a list without the counts of the removed sizes, because these counts would apply to another size.
func (p *pageFilter) filter(list []string, removed string) (kept []string) {
	for _, option := range list {
		name, size, _ := Parse(option)
		if isPageSize(option) {
			found, _ := Find(option, removed)
			repeatsKeptSize := name == "default_hugepagesz" && size == p.size && !p.isRemoved
			p.isRemoved = found != nil && !repeatsKeptSize
			p.size = size
		}
		if !isPageCount(option) || !p.isRemoved {
			kept = append(kept, option)
		}
	}
	return kept
}
