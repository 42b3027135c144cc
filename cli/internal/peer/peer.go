// Package peer converts the inventories of Warewulf 4 and xCAT to documents.
//
// A reader for each program fills a site with the resolved values of each node. The converter then derives the networks and the
// groups. Each field of the file is either converted, or listed in Result.Dropped.
package peer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/internal/text/textfile"
	"github.com/clustervision/luna/inventory"
)

// The programs whose files Read accepts.
const (
	Warewulf = "Warewulf"
	XCAT     = "xCAT"
)

// Limits of a file. A value of YAML needs some hundred bytes of memory.
const (
	maxBytes  = 32 << 20
	maxValues = 2_000_000
)

var (
	warewulfKey = regexp.MustCompile(`(?m)^["']?(WW_INTERNAL|nodeprofiles|nodes)["']? *:(\s|$)`)
	lunaKey     = regexp.MustCompile(`(?m)^["']?luna["']? *:`)
	xcatLine    = regexp.MustCompile(`(?m)^(# <xCAT data object stanza file>|[ \t]*objtype[ \t]*=|Object name: )`)
)

// Recognize returns the program that has written a file, or "".
func Recognize(content []byte) string {
	const enough = 1 << 20 // both formats show their keys at the beginning
	text := textfile.UnixLines(textfile.Decode(content[:min(len(content), enough)]))
	switch {
	case bytes.IndexByte(text, 0) >= 0:
	case xcatLine.Match(text):
		return XCAT
	case warewulfKey.Match(text) && !lunaKey.Match(text):
		return Warewulf
	}
	return ""
}

// Options have the data for a conversion that are not in the file.
type Options struct {
	// Existing is the export of the cluster, with secrets.
	Existing inventory.Document
	// Group is an existing group. Nodes without an image get its osimage.
	Group string
}

// Result is a converted file.
type Result struct {
	*input.Document
	Nodes int
	// Dropped has a line for each field that the document lacks, with the position and the reason. No line has a password.
	Dropped []string
	// Images are the osimages of the nodes.
	Images []Image
	// WithoutDHCP are the boot networks on which the heads do not answer DHCP.
	WithoutDHCP []string
}

// Image is an osimage.
type Image struct {
	Name string
	Tree string // the probable directory on the server of the other program, or ""
}

// Read converts a file that Recognize has accepted. The name of the file is for messages.
func Read(file string, content []byte, o Options) (Result, error) {
	text := textfile.UnixLines(textfile.Decode(content))
	if len(text) > maxBytes || bytes.Count(text, []byte("\n"))+bytes.Count(text, []byte(",")) > maxValues {
		return Result{}, input.BadFile("%s has more than %d MB or %d values: import it in parts", file, maxBytes>>20, maxValues)
	}
	if err := textfile.Check(file, text); err != nil {
		return Result{}, input.BadFile("%v", err)
	}
	s := &site{file: file, program: Recognize(content), dropped: map[cause]*loss{}, trees: map[string]string{}}
	if s.program == XCAT {
		readXCAT(s, string(text))
	} else {
		readWarewulf(s, text)
	}
	if s.err == nil && len(s.nodes)+len(s.networks)+len(s.devices) == 0 {
		return Result{}, input.BadFile("%s has no node in it", file)
	}
	if s.err != nil {
		return Result{}, s.err
	}
	c := newConverter(s, o)
	c.convert()
	if s.err != nil {
		return Result{}, s.err
	}
	b, err := json.Marshal(c.doc)
	return Result{input.NewDocument(file, b, c.lines), len(s.nodes), s.losses(), c.images, c.withoutDHCP()}, err
}

// site is the content of a file.
type site struct {
	file, program string
	nodes         []*node
	devices       []*device
	networks      []*network        // only the declared networks
	trees         map[string]string // by the name of the image in the file
	dropped       map[cause]*loss
	err           error // the first error
}

// value is a text from the file. The zero value is a missing field.
type value struct {
	text string
	key  string // name of the field for messages
	line int
}

// node has the values of a node, including the inherited values.
type node struct {
	name    string
	line    int
	family  string   // only nodes of the same family share a group. It is also the name of the group
	tags    []string // without a family, a common tag is the name of the group
	image   value
	mac     inventory.MAC
	bmcMAC  inventory.MAC
	links   []*link
	options []value // kernel options, one in each value
	vars    map[string]value
	// Values in the lines from ownFrom to ownTo belong to the node itself, and never go to its group.
	ownFrom, ownTo int

	user, password value // of the BMC
	setupBMC       bool
	comment        value
	switchName     value
	port           value
}

// link is an interface of a node.
type link struct {
	name      string
	settings  inventory.InterfaceSettings
	addresses []address // at most one of each family
	network   string    // name for a new network
}

// address is an address with the settings of its network, as far as the file has them.
type address struct {
	netip.Addr
	from        value
	bits        int // 0: unknown
	gateway     value
	nameservers []value
	search      value
}

// device is a machine that Luna does not install.
type device struct {
	name      string
	line      int
	isSwitch  bool
	address   address
	mac       inventory.MAC
	community value
}

// fail records an error at a line.
func (s *site) fail(line int, format string, args ...any) {
	if s.err == nil {
		s.err = input.BadFile("%s:%d: %s", s.file, line, fmt.Sprintf(format, args...))
	}
}

// parseAddr parses an IP address. A missing value gives the zero address.
func (s *site) parseAddr(v value) netip.Addr {
	a, err := netip.ParseAddr(v.text)
	if v.text != "" && (err != nil || a.Zone() != "") {
		s.fail(v.line, "%s: '%.60s' is no IP address", v.key, v.text)
	}
	return a.Unmap()
}

// parseMask returns the length of a netmask, which may be a number. A missing value gives 0.
func (s *site) parseMask(v value) int {
	bits, ok := maskBits(v.text)
	if v.text != "" && !ok {
		s.fail(v.line, "%s: '%.60s' is no netmask", v.key, v.text)
	}
	return bits
}

// parseMAC parses the address of an Ethernet card. A missing value gives "".
func (s *site) parseMAC(v value) inventory.MAC {
	mac, err := inventory.ParseMAC(v.text)
	if v.text != "" && err != nil {
		s.fail(v.line, "%s: %v", v.key, err)
	}
	return mac
}

// cause is a field that is not converted, with the reason.
type cause struct{ field, reason string }

// loss has the objects with the same cause.
type loss struct {
	line    int // the first
	objects []string
}

// noField is the reason for a field without a counterpart.
const noField = "Luna has no such setting"

// drop records that the value of an object is not converted. The reason must not contain a secret.
func (s *site) drop(object string, v value, reason string) {
	if v.line == 0 {
		return
	}
	l := s.dropped[cause{v.key, reason}]
	if l == nil {
		l = &loss{line: v.line}
		s.dropped[cause{v.key, reason}] = l
	}
	l.line, l.objects = min(l.line, v.line), append(l.objects, object)
}

// losses returns a text for each dropped field, in the order of the file.
func (s *site) losses() (texts []string) {
	type entry struct {
		line int
		text string
	}
	var all []entry
	for key, l := range s.dropped {
		slices.Sort(l.objects)
		names := inventory.CompressHostlist(slices.Compact(l.objects))
		if len(names) > 100 {
			names = fmt.Sprintf("%.60s and more", names)
		}
		all = append(all, entry{l.line, fmt.Sprintf("%s:%d: %.100s (%s): %s", s.file, l.line, key.field, names, key.reason)})
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Or(cmp.Compare(a.line, b.line), strings.Compare(a.text, b.text)) })
	for _, e := range all {
		texts = append(texts, e.text)
	}
	return texts
}

// words returns a value for each word.
func (v value) words(separators string) (all []value) {
	for word := range strings.FieldsFuncSeq(v.text, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		all = append(all, value{word, v.key, v.line})
	}
	return all
}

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
