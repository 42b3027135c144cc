// Package migrate converts the inventories of Warewulf 4 and xCAT to documents.
//
// A reader for each program fills a site with the resolved values of each node. The converter then derives the networks and the
// groups. Each field of the file is either converted, or listed in Result.Dropped: see ledger.go.
package migrate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/textfile"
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
	// exportKey matches the keys of a node in the YAML of wwctl node export, which has only nodes.
	exportKey = regexp.MustCompile(`(?m)^\S+:\n(.*\n)*? +(network devices|image name|container name|profiles):(\s|$)`)
	lunaKey   = regexp.MustCompile(`(?m)^["']?luna["']? *:`)
	xcatLine  = regexp.MustCompile(`(?m)^(# <xCAT data object stanza file>|[ \t]*objtype[ \t]*=|Object name: )`)
)

// Recognize returns the program that has written a file, or "".
func Recognize(content []byte) string {
	const enough = 1 << 20 // both formats show their keys at the beginning
	text := textfile.UnixLines(textfile.Decode(content[:min(len(content), enough)]))
	switch {
	case bytes.IndexByte(text, 0) >= 0:
	case xcatLine.Match(text):
		return XCAT
	case lunaKey.Match(text):
	case warewulfKey.Match(text), exportKey.Match(text):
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
	// Heads are the addresses of the heads, which cannot be reserved.
	Heads []netip.Addr
	// ServerConf is the warewulf.conf that belongs to a nodes.conf, or nil.
	ServerConf []byte
}

// Result is a converted file.
type Result struct {
	*input.Document
	Nodes int
	// Dropped has each field that the document lacks.
	Dropped []Loss
	// Images are the osimages of the nodes.
	Images []Image
	// WithoutDHCP are the boot networks on which the heads do not answer DHCP.
	WithoutDHCP []string
}

// Loss is a field that the import cannot convert.
type Loss struct {
	Field      string
	Text       string // with the position and the reason, and without passwords
	Command    string // the remedy, or ""
	IsUrgent   bool   // the loss can keep nodes from booting or working
	IsHarmless bool   // nodes do not notice it
	line       int
}

// Image is an osimage.
type Image struct {
	Name     string
	ImageDir string // the probable directory on the server of the other program, or ""
}

// fileWithNodes tells, for each program, which of its files Read needs.
var fileWithNodes = map[string]string{
	Warewulf: "nodes.conf, and keep warewulf.conf in the same directory",
	XCAT:     "the output of `lsdef -z all`",
}

// Read converts a file that Recognize has accepted. The name of the file is for messages.
func Read(file string, content []byte, o Options) (Result, error) {
	text, err := input.Text(file, content)
	if err != nil {
		return Result{}, err
	}
	if o.ServerConf, err = input.Text("warewulf.conf", o.ServerConf); err != nil {
		return Result{}, err
	}
	if len(text) > maxBytes || bytes.Count(text, []byte("\n"))+bytes.Count(text, []byte(",")) > maxValues {
		return Result{}, input.BadFile("%s has more than %d MB or %d values: import it in parts", file, maxBytes>>20, maxValues)
	}
	s := &site{file: file, program: Recognize(content), ledger: newLedger(), imageDirs: map[string]string{}, hosts: map[string]netip.Addr{}}
	if s.program == XCAT {
		readXCAT(s, string(text))
	} else {
		readWarewulf(s, text, o)
	}
	if s.err == nil && len(s.nodes)+len(s.networks)+len(s.devices) == 0 {
		return Result{}, input.BadFile("%s has no node in it: import %s", file, fileWithNodes[s.program])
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
	return Result{input.NewDocument(file, b, c.lines), len(s.nodes), s.losses(file), c.images, c.withoutDHCP()}, err
}

// site is the content of a file.
type site struct {
	*ledger
	file, program string
	nodes         []*node
	devices       []*device
	networks      []*network            // only the declared networks
	imageDirs     map[string]string     // by the name of the image in the file
	domain        value                 // of the nodes whose network has no domain
	forwarders    []value               // the name servers of the old server
	hosts         map[string]netip.Addr // the names that only the other program resolves, such as warewulf and n1-ib0
	err           error                 // the first error
}

// node has the values of a node, including the inherited values.
type node struct {
	name        string
	line        int
	family      string  // only nodes of the same family share a new group. It is also the name of the group
	tags        []value // without a family, a common tag is the name of the group
	image       value
	storage     storage
	mac         inventory.MAC
	cards       []inventory.MAC // further boot cards
	bmcMAC      inventory.MAC
	links       []*link
	options     []value // kernel options, one in each value
	vars        map[string]value
	mounts      []value // lines of an fstab
	timeZone    value
	timeServers []value
	// Values in the lines from ownFrom to ownTo belong to the node itself, and never go to its group.
	ownFrom, ownTo int

	user, password value // of the BMC
	setupBMC       value
	comment        value
	switchName     value
	port           value
}

// storage has the settings of a group that let the installer write to disks.
type storage struct {
	rootOnDisk bool
	layout     string // the field disks
}

// link is an interface of a node.
type link struct {
	name      string
	line      int
	settings  inventory.InterfaceSettings
	mtu       value     // not checked yet
	addresses []address // at most one of each family
	network   string    // name for a new network
	isPrimary bool      // its gateway has priority
}

// address is an address with the settings of its network, as far as the file has them.
type address struct {
	netip.Addr
	from, mask  value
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
		s.fail(v.line, "%s: '%.60s' is not an IP address", v.key, v.text)
	}
	return a.Unmap()
}

// parseMask returns the length of a netmask, which may be a number. A missing value gives 0.
func (s *site) parseMask(v value) int {
	bits, ok := maskBits(v.text)
	if v.text != "" && !ok {
		s.fail(v.line, "%s: '%.60s' is not a netmask", v.key, v.text)
	}
	return bits
}

// addCard gives a node a further boot card.
func (s *site) addCard(n *node, v value) {
	v.use()
	mac := s.parseMAC(v)
	if mac != "" && n.mac != "" && mac != n.mac {
		n.cards = append(n.cards, mac)
	}
}

// parseMAC parses the address of an Ethernet card. A missing value gives "".
func (s *site) parseMAC(v value) inventory.MAC {
	mac, err := inventory.ParseMAC(v.text)
	if v.text != "" && err != nil {
		s.fail(v.line, "%s: %v", v.key, err)
	}
	return mac
}
