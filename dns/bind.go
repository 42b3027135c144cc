package dns

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// zoneSuffix is the end of the names of all zone files that Luna writes.
const zoneSuffix = ".luna.zone"

// File is a file for BIND.
type File struct {
	Path string // absolute
	Text string
}

// Files returns the files for BIND: a file ZONE.luna.zone in zoneDir for each zone, and last the file that named.conf
// must include, with a stanza for each zone. Updates and zone transfers are forbidden. No reverse zone is wider than its
// network.
//
// Without a network, the error has the kind "refused". Paths and records that BIND would not accept cause an error of
// the kind "invalid". The notices list every invalid record of an include or rev_include.
func Files(inv *inventory.Inventory, includeFile, zoneDir string) ([]File, []Notice, error) {
	for _, p := range []struct{ field, path string }{{"named_include_file", includeFile}, {"named_zone_dir", zoneDir}} {
		if err := checkPath(p.field, p.path); err != nil {
			return nil, nil, err
		}
	}
	if strings.HasSuffix(includeFile, zoneSuffix) {
		return nil, nil, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "named_include_file '%s' has the name of a zone file: it must not end in %s", includeFile, zoneSuffix)
	}
	zones, notices := Zones(inv)
	if len(zones) == 0 {
		return nil, nil, inventory.Errorf(inventory.KindRefused, "cluster", "general", "No networks configured in this cluster")
	}
	for _, n := range notices {
		if n.Fault {
			return nil, notices, inventory.Errorf(inventory.KindInvalid, "network", n.Network, "%s", n.Text)
		}
	}
	zones, wide := narrowZones(inv, zones)
	return bindFiles(zones, includeFile, zoneDir), append(notices, wide...), nil
}

func bindFiles(zones []Zone, includeFile, zoneDir string) []File {
	var files []File
	var stanzas strings.Builder
	stanzas.WriteString("// Written by luna. Do not change this file: change the inventory instead.\n")
	for _, z := range zones {
		name := strings.TrimSuffix(z.Name, ".")
		path := filepath.Join(zoneDir, name+zoneSuffix)
		files = append(files, File{path, z.Master()})
		// BIND 9.11 does not know "primary", the newer word for "master". With check-names, BIND would reject a zone
		// with a name that RFC 952 forbids, such as node_1.
		fmt.Fprintf(&stanzas, "\nzone \"%s\" IN {\n\ttype master;\n\tfile \"%s\";\n\tallow-update { none; };\n\tallow-transfer { none; };\n\tcheck-names ignore;\n};\n", name, path)
	}
	return append(files, File{includeFile, stanzas.String()})
}

// pathRE matches absolute paths without characters that end a string in BIND's configuration.
var pathRE = regexp.MustCompile(`^/[^"\\\x00-\x1f\x7f]*$`)

func checkPath(field, path string) error {
	if path == "" {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", "%s is not set: set it with luna cluster set %s=PATH", field, field)
	}
	if !pathRE.MatchString(path) {
		return inventory.Errorf(inventory.KindInvalid, "cluster", "general", "%s '%s' must be an absolute path without quotes and backslashes", field, path)
	}
	return nil
}
