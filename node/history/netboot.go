package history

import (
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

// NetbootMessage returns the message for a node that gets the boot script of an entry.
func NetbootMessage(entry *inventory.Netboot) string {
	if entry.Installs() {
		return released.StartsEntry + entry.Name + released.AndInstalls
	}
	return released.StartsEntry + entry.Name
}

// Netboot returns the name of the entry that the present boot of a node has started, or "". Such a node sends no further reports.
func Netboot(s *inventory.Status) string {
	rest, ok := strings.CutPrefix(s.Message, released.StartsEntry)
	if !ok || s.Stage != inventory.StageRequest {
		return ""
	}
	return strings.TrimSuffix(rest, released.AndInstalls)
}

// IsNetboot reports whether a boot has started an entry.
func IsNetboot(b inventory.Boot) bool { return strings.HasPrefix(b.Message, released.StartsEntry) }

func isForeignInstallation(b inventory.Boot) bool {
	return IsNetboot(b) && strings.HasSuffix(b.Message, released.AndInstalls)
}
