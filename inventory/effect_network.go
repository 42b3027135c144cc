package inventory

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
)

// movedSettings returns a warning that names the settings which a new prefix has moved. stated has the fields in the command.
func movedSettings(before, after *Network, stated []string) []string {
	if before.Prefix == after.Prefix {
		return nil
	}
	var moved []string
	for _, f := range fieldsOf(reflect.TypeFor[NetworkSettings]()).fields {
		was, is := settingText(before, f), settingText(after, f)
		if was != is && f.Name != "network" && !slices.Contains(stated, f.Name) {
			moved = append(moved, fmt.Sprintf("%s %s becomes %s", f.Name, was, is))
		}
	}
	if moved == nil {
		return nil
	}
	return []string{fmt.Sprintf("settings move with network '%s': %s", after.Name, strings.Join(moved, "; "))}
}

func settingText(n *Network, f Field) string {
	field := reflect.Indirect(reflect.ValueOf(n.NetworkSettings).FieldByIndex(f.index))
	if !field.IsValid() {
		return "none"
	}
	value := field.Interface()
	list, isList := value.([]netip.Addr)
	if !isList {
		return fmt.Sprint(value)
	}
	texts := lists.Map(list, netip.Addr.String)
	return shorten(strings.Join(texts, ","))
}
