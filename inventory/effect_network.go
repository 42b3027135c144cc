package inventory

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// movedSettings returns a warning that names the settings which a new prefix has moved. stated has the fields in the command.
func movedSettings(before, after *Network, stated []string) []string {
	if before.Prefix == after.Prefix {
		return nil
	}
	var moved []string
	for _, f := range []struct {
		name    string
		was, is any
	}{
		{"ns_ip", before.NSIP, after.NSIP},
		{"gateway", before.Gateway, after.Gateway},
		{"nameservers", before.DNS, after.DNS},
		{"ntp_servers", before.NTP, after.NTP},
		{"dhcp_range", before.Range, after.Range},
		{"relays", before.Relays, after.Relays},
		{"reservedips", before.Reserved, after.Reserved},
	} {
		was, is := settingText(f.was), settingText(f.is)
		if was != is && !slices.Contains(stated, f.name) {
			moved = append(moved, fmt.Sprintf("%s %s becomes %s", f.name, was, is))
		}
	}
	if moved == nil {
		return nil
	}
	return []string{fmt.Sprintf("settings move with network '%s': %s", after.Name, strings.Join(moved, "; "))}
}

func settingText(value any) string {
	list, isList := value.([]netip.Addr)
	if !isList {
		return fmt.Sprint(value)
	}
	var texts []string
	for _, a := range list {
		texts = append(texts, a.String())
	}
	return shorten(strings.Join(texts, ","))
}
