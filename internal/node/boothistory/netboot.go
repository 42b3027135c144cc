package boothistory

import (
	"strings"

	"github.com/clustervision/luna/inventory"
)

// The message of inventory.StageRequest for a netboot entry has the name between these parts.
const (
	startsEntry = "has started netboot entry "
	andInstalls = ", which installs a system"
)

// NetbootMessage returns the message for a node that gets the boot script of an entry.
func NetbootMessage(entry *inventory.Netboot) string {
	if entry.Installs() {
		return startsEntry + entry.Name + andInstalls
	}
	return startsEntry + entry.Name
}

// Netboot returns the name of the entry that the present boot of a node has started, or "". Such a node sends no further reports.
func Netboot(s *inventory.Status) string {
	rest, ok := strings.CutPrefix(s.Message, startsEntry)
	if !ok || s.Stage != inventory.StageRequest {
		return ""
	}
	return strings.TrimSuffix(rest, andInstalls)
}

// IsNetboot reports whether a boot has started an entry.
func IsNetboot(b inventory.Boot) bool { return strings.HasPrefix(b.Message, startsEntry) }

func isForeignInstallation(b inventory.Boot) bool {
	return IsNetboot(b) && strings.HasSuffix(b.Message, andInstalls)
}
