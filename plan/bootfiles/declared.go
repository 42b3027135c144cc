package bootfiles

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// The lines for a disk layout are between these two comments. The installer of release 0b8a2b7 writes only the first comment.
const (
	declaredBegin = released.DisksBegin
	declaredEnd   = released.DisksEnd
)

var declaredRE = regexp.MustCompile(`^(UUID=\S+ \S+ \S+ \S+ 0 \d|ARRAY /dev/md/\S+ metadata=1.2 UUID=\S+)\n$`)

// WithDeclared puts the lines for a disk layout at the beginning of the file with a name.
func WithDeclared(name, text string, lines []string) string {
	var block []string
	for _, line := range lines {
		block = append(block, line+"\n")
	}
	return withBlock(name, text, append(block, declaredEnd))
}

// withBlock also removes the lines for the same purpose, which describe the machine on which the image was made.
func withBlock(name, text string, block []string) string {
	own := declaredBegin + strings.Join(block, "")
	points := Points(own)
	hasRoot := slices.Contains(points, "/")
	if hasRoot {
		points = append(points, "/boot", "/boot/efi")
	}
	isReplaced := func(e entry) bool {
		if name != Fstab {
			return e.source == "ARRAY"
		}
		isDevice := strings.HasPrefix(e.source, "/dev/") || strings.Contains(e.source, "=")
		return slices.Contains(points, e.point) || hasRoot && e.kind == "swap" && isDevice
	}
	var rest strings.Builder
	for line := range strings.Lines(without(text, isReplaced)) {
		line = strings.TrimRight(line, "\r\n") + "\n"
		if line != declaredBegin && line != declaredEnd && !slices.Contains(block, line) {
			rest.WriteString(line)
		}
	}
	return own + rest.String()
}

// declared returns the lines after declaredBegin that the installer has written.
func (i Installed) declared() (block []string) {
	_, rest, _ := strings.Cut(i.Text, declaredBegin)
	if own, _, ended := strings.Cut(rest, declaredEnd); ended {
		return slices.Collect(strings.Lines(own + declaredEnd))
	}
	for line := range strings.Lines(rest) {
		// A line of the site can have the same form. But the earlier text has only the lines of the installer.
		ofSite := block != nil && strings.Contains(i.Earlier, block[0]) && !strings.Contains(i.Earlier, line)
		if ofSite || !declaredRE.MatchString(line) {
			break
		}
		block = append(block, line)
	}
	return block
}
