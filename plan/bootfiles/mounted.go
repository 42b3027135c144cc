package bootfiles

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// The lines for the mounts of a partscript are between these two comments.
const (
	mountedBegin = released.MountsBegin
	mountedEnd   = released.MountsEnd
	// replaced begins a line that an entry of the site replaces. A sync brings the line back if this entry disappears.
	replaced = "# replaced: "
)

// cutMounted separates the lines for a partscript from the rest of a text.
func cutMounted(text string) (rest string, lines []string, found bool) {
	before, block, found := strings.Cut(text, mountedBegin)
	block, after, _ := strings.Cut(block, mountedEnd)
	for line := range strings.Lines(block) {
		lines = append(lines, strings.TrimPrefix(line, replaced))
	}
	return before + after, lines, found
}

// WithMounted sets the lines for the mounts of a partscript. Entries of the site have priority: an entry for the root replaces all
// lines, and any other entry replaces the line for the same mount point. Entries for a root in memory are removed, because scripts
// of Luna 1.2 add them on every node.
func WithMounted(text string, lines []string) string {
	text, _, _ = cutMounted(text)
	if slices.ContainsFunc(Installed{Text: text}.declared(), func(line string) bool { return parse(line).isRoot() }) {
		return text // no partscript has run
	}
	rest := without(text, func(e entry) bool {
		return e.isRoot() && slices.Contains([]string{"tmpfs", "ramfs", "rootfs"}, e.kind)
	})
	taken := Points(rest)
	var own strings.Builder
	for _, line := range lines {
		if slices.Contains(taken, "/") || slices.Contains(taken, parse(line).point) {
			own.WriteString(replaced)
		}
		own.WriteString(line)
	}
	return mountedBegin + own.String() + mountedEnd + rest
}
