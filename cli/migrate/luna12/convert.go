package luna12

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/clustervision/luna/inventory"
)

// Convert returns the database as a valid document, and a report of the changes. The result depends only on the
// database.
//
// If two objects have the same address, the object with the manually configured address keeps it. Name servers come
// first, then switches, other devices, and last nodes, whose addresses Luna assigned. Within a type, the objects are
// sorted by name. The second object gets a free address.
//
// heads are the addresses of the heads of this site. Imported objects never get these addresses. DHCP is enabled only
// in a network with a head.
func Convert(db *Database, heads ...netip.Addr) (inventory.Document, Report) {
	c := &converter{
		db: db, heads: heads,
		doc: inventory.Document{
			Luna: inventory.DocumentVersion, Networks: inventory.Objects[inventory.NetworkSettings]{}, OSImages: inventory.Objects[inventory.OSImageSettings]{},
			BMCSetups: inventory.Objects[inventory.BMCSettings]{}, Groups: inventory.Objects[inventory.GroupSpec]{},
			Switches: inventory.Objects[inventory.SwitchSpec]{}, OtherDevs: inventory.Objects[inventory.OtherDevSpec]{}, Nodes: inventory.Objects[inventory.NodeSpec]{},
		},
		nets: map[bson.ObjectID]*network{}, images: map[bson.ObjectID]string{}, setups: map[bson.ObjectID]string{},
		groups: map[bson.ObjectID]*group{}, switches: map[bson.ObjectID]string{}, owners: map[netip.Addr]string{},
	}
	c.cluster()
	c.networks()
	c.gateway()
	c.osimages()
	c.bmcsetups()
	c.makeGroups()
	c.makeSwitches()
	c.otherdevs()
	c.dhcp()
	c.nodes()
	c.reservations()
	for _, name := range db.Ignored {
		c.about("collection", name).report(Dropped, "it is not a collection of Luna 1.2")
	}
	c.findings.order()
	return c.doc, c.findings
}

// converter is the state of a conversion.
type converter struct {
	db       *Database
	doc      inventory.Document
	findings Report
	// The imported objects by their IDs in 1.2, to resolve references.
	nets     map[bson.ObjectID]*network
	images   map[bson.ObjectID]string
	setups   map[bson.ObjectID]string
	groups   map[bson.ObjectID]*group
	switches map[bson.ObjectID]string

	all      []*network            // widest first
	owners   map[netip.Addr]string // used addresses with their owners, as in "node 'node001'"
	frontend netip.Addr
	heads    []netip.Addr
}

// remember stores an imported object by its ID. If two objects have the same ID, references mean the first one.
func remember[V any](m map[bson.ObjectID]V, id bson.ObjectID, v V) {
	if _, ok := m[id]; !ok {
		m[id] = v
	}
}

// claim assigns the address to the owner. ok is false if the address is already used, and then has is its owner.
func (c *converter) claim(a netip.Addr, owner string) (has string, ok bool) {
	if slices.Contains(c.heads, a) {
		return "a head of this site", false
	}
	if has, taken := c.owners[a]; taken {
		return has, false
	}
	c.owners[a] = owner
	return "", true
}

// subject is an object of 1.2, for reports and for the conversion of its texts.
type subject struct {
	c          *converter
	kind, name string
}

func (c *converter) about(kind, name string) subject { return subject{c, kind, name} }

func (s subject) report(severity Severity, format string, args ...any) {
	s.c.findings = append(s.c.findings, Finding{Object: s.kind, Name: printable(s.name), Severity: severity, Text: fmt.Sprintf(format, args...)})
}

// text returns the text with a valid encoding, or "" if the text is too long.
func (s subject) text(field string, t Text) string {
	if len(t.Value) > inventory.MaxScript {
		s.report(Dropped, "%s is %d bytes long: the maximum is %d", field, len(t.Value), inventory.MaxScript)
		return ""
	}
	if !utf8.ValidString(t.Value) {
		s.report(Adjusted, "%s is not UTF-8: invalid characters are replaced by '?'", field)
	}
	return strings.ToValidUTF8(t.Value, "?")
}

// line returns a text as one line, with blanks instead of line breaks and control characters.
func (s subject) line(field string, t Text) string {
	text := s.text(field, t)
	isBreak := func(r rune) bool { return !unicode.IsPrint(r) }
	if !strings.ContainsFunc(text, isBreak) {
		return text
	}
	s.report(Adjusted, "%s had line breaks or control characters: it is one line now", field)
	return strings.Join(strings.FieldsFunc(text, isBreak), " ")
}

// optionalText returns a text that can be unset.
func (s subject) optionalText(field string, t Text) *string {
	return optional(t, s.text(field, t))
}

// optionalLine returns one line of text that can be unset.
func (s subject) optionalLine(field string, t Text) *string {
	return optional(t, s.line(field, t))
}

func optional(t Text, value string) *string {
	if !t.Set {
		return nil
	}
	return &value
}

// set sets a field of the patch. If the value is invalid, the field keeps its value, and the report names the command
// that changes the object.
func set[T any](s subject, p *inventory.Patch[T], field string, value any, command string) {
	var probe inventory.Patch[T]
	b, err := json.Marshal(value)
	if err == nil {
		err = probe.Set(field, b)
	}
	if err == nil {
		err = probe.Check(s.name)
	}
	if err == nil {
		err = p.Set(field, b)
	}
	if err != nil {
		s.report(Adjusted, "%s is not imported: %s. Set it with `%s`", field, oneLine(err.Error()), command)
	}
}

// cluster converts the settings of the site.
func (c *converter) cluster() {
	s, old := c.about("cluster", "general"), &c.db.Cluster
	p := inventory.Given(inventory.ClusterSettings{
		TorrentPidfile: s.optionalLine("torrent_pidfile", old.TorrentPidfile), LwebPidfile: s.optionalLine("lweb_pidfile", old.LwebPidfile),
		NamedIncludeFile: s.optionalLine("named_include_file", old.NamedIncludeFile), NamedZoneDir: s.optionalLine("named_zone_dir", old.NamedZoneDir),
		Comment: s.optionalText("comment", old.Comment),
	}, "torrent_pidfile", "lweb_pidfile", "named_include_file", "named_zone_dir", "comment")
	for _, f := range []struct {
		name  string
		isSet bool
		value any
	}{
		{"nodeprefix", old.NodePrefix.Set, old.NodePrefix.Value},
		{"user", old.User.Set, s.text("user", old.User)},
		{"path", old.Path.Set, s.text("path", old.Path)},
		{"nodedigits", old.NodeDigits.Int != nil, old.NodeDigits.Or(-1)},
		{"frontend_port", old.FrontendPort.Int != nil, old.FrontendPort.Or(-1)},
		{"frontend_https", old.FrontendHTTPS.Set, old.FrontendHTTPS.On},
		{"server_port", old.ServerPort.Int != nil, old.ServerPort.Or(-1)},
		{"tracker_interval", old.TrackerInterval.Int != nil, old.TrackerInterval.Or(-1)},
		{"tracker_min_interval", old.TrackerMin.Int != nil, old.TrackerMin.Or(-1)},
		{"tracker_maxpeers", old.TrackerMaxPeers.Int != nil, old.TrackerMaxPeers.Or(-1)},
		{"torrent_listen_port_min", old.TorrentPortMin.Int != nil, old.TorrentPortMin.Or(-1)},
		{"torrent_listen_port_max", old.TorrentPortMax.Int != nil, old.TorrentPortMax.Or(-1)},
		{"lweb_num_proc", old.LwebNumProc.Int != nil, old.LwebNumProc.Or(-1)},
		{"cluster_ips", true, s.optionalText("cluster_ips", old.ClusterIPs)},
	} {
		if f.isSet {
			set(s, &p, f.name, f.value, "luna cluster set")
		}
	}
	if address := strings.TrimSpace(old.FrontendAddress.Value); address != "" {
		if a, err := netip.ParseAddr(address); err != nil || a.Zone() != "" {
			s.report(Dropped, "frontend_address '%s' is not an IP address: the address of this site is not changed", printable(address))
		} else {
			c.frontend = a
			set(s, &p, "frontend_address", a, "luna cluster set")
		}
	}
	c.doc.Cluster = &p
	s.clusterWarnings(p)
}

// clusterWarnings reports settings without effect in this version, and settings that need further steps.
func (s subject) clusterWarnings(p inventory.Patch[inventory.ClusterSettings]) {
	if ips := p.Value.ClusterIPs; ips != nil && *ips != "" {
		s.report(Warning, "cluster_ips (%s) has no effect in this version: all heads are active", printable(*ips))
	}
	if p.Value.FrontendHTTPS {
		s.report(Warning, "frontend_https is on: the heads need a certificate that the nodes trust")
	}
	if user := p.Value.User; p.Has("user") && user != "luna" {
		s.report(Warning, "the user '%s' must exist on every head", printable(user))
	}
	if path := p.Value.Path; p.Has("path") && path != "/opt/luna" {
		s.report(Warning, "the path '%s' must exist on every head", printable(path))
	}
}
