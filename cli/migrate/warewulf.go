package migrate

import (
	"cmp"
	"net/netip"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/inventory"
)

// warewulf reads a nodes.conf.
type warewulf struct {
	yamlReader
	profiles map[string]fields
	unused   map[string]int // the lines of the profiles that no node has
	heads    []netip.Addr
	exports  []value        // the lines of the fstab that warewulf.conf gives to all nodes
	usage    map[string]int // the number of nodes with each network device
}

func readWarewulf(s *site, text []byte, o Options) {
	w := &warewulf{site: s, budget: maxValues, profiles: map[string]fields{}, unused: map[string]int{}, heads: o.Heads, usage: map[string]int{}}
	nodes := &yaml.Node{}
	top := w.parse(text)
	if !warewulfKey.Match(text) {
		nodes, top = top, nodes
	}
	w.readRelease(top)
	w.readServer(o.ServerConf)
	w.pairs(top, "the file", func(key, v *yaml.Node) {
		switch key.Value {
		case "WW_INTERNAL":
		case "nodes":
			nodes = v
		case "nodeprofiles":
			w.pairs(v, "'nodeprofiles'", func(name, profile *yaml.Node) {
				w.profiles[name.Value] = w.object("profile", name.Value, profile)
				w.dropNestedProfiles(name.Value)
				w.unused[name.Value] = name.Line
			})
		default:
			s.drop("the file", value{key: key.Value, line: key.Line}, noField)
		}
	})
	var own []fields
	w.pairs(nodes, "'nodes'", func(name, v *yaml.Node) {
		f := w.object("node", name.Value, v)
		for _, device := range f.keys("network devices") {
			w.usage[device]++
		}
		own = append(own, f)
		w.nodes = append(w.nodes, &node{name: name.Value, line: name.Line, ownFrom: name.Line, ownTo: lastLine(v)})
	})
	for i, n := range w.nodes {
		if w.err == nil {
			w.node(n, own[i])
		}
	}
	for name, line := range w.unused {
		s.dropObject("profile", name, line, "no node has the profile")
	}
}

// expand returns the profiles in the order in which their values apply: a profile follows its own profiles.
func (w *warewulf) expand(names []value, visited map[string]bool) (all []value) {
	for _, name := range names {
		if !visited[name.text] && w.spend(&yaml.Node{Line: name.line}) {
			visited[name.text] = true
			w.reach(name)
			all = append(append(all, w.expand(w.profiles[name.text]["profiles"].values, visited)...), name)
		}
	}
	return all
}

// stockComment is the comment of the profile default in each installation.
const stockComment = "This profile is automatically included for each node"

// inherit returns the fields of a node with those of its profiles. The profiles determine the tags and the family.
func (w *warewulf) inherit(n *node, own fields) nodeFields {
	names := own["profiles"].values
	f := nodeFields{fields{}, w.ledger, n.name}
	if len(names) == 0 && w.isOld && w.profiles["default"] != nil {
		names = []value{{text: "default", line: n.line}}
	}
	var family []string
	for _, name := range withoutNegated(w.expand(names, map[string]bool{})) {
		profile, exists := w.profiles[name.text]
		if !exists {
			w.alert(n.name, name, "the file has no profile '"+nameFrom(name.text)+"'")
			continue
		}
		delete(w.unused, name.text)
		w.budget -= len(profile)
		f.merge(profile)
		if comment := f.take("comment"); comment.text == stockComment {
			comment.use()
		} else {
			w.drop(name.text, comment, "a group can combine several profiles, so it gets none of their comments")
		}
		if name.text != "default" {
			n.tags = append(n.tags, name)
			if hasText(names, name.text) {
				family = append(family, name.text)
			}
		}
	}
	n.family = cmp.Or(strings.Join(family, ","), "default")
	f.merge(own)
	delete(f.fields, "profiles")
	return f
}

func (w *warewulf) node(n *node, own fields) {
	f := w.inherit(n, own)
	n.image, n.comment = f.take("image name"), f.take("comment")
	if n.image.text != "" {
		w.imageDirs[n.image.text] = path.Join("/var/lib/warewulf/chroots", n.image.text, "rootfs")
	}
	w.listOldDefaults(n, f)
	var options []value
	for _, v := range f.list("kernel", "args") {
		options = append(options, v.kernelOptions()...)
	}
	n.options = withoutNegated(options)
	n.vars = map[string]value{}
	for _, name := range f.list("tagsdel") {
		if tag := f.take("tags", name.text); tag.text != "" {
			useAll(name, tag)
		}
	}
	for _, name := range f.keys("tags") {
		if v := f.take("tags", name); v.text != "" {
			n.vars[name] = v
		}
	}
	w.links(n, f)
	w.bmc(n, f)
	w.disks(n, f)
	w.overlays(n, f)
	f.dropRest(warewulfReasons, noField)
}

func (w *warewulf) bmc(n *node, f nodeFields) {
	n.user = f.take("ipmi", "username")
	n.password = f.take("ipmi", "password")
	n.setupBMC = f.take("ipmi", "write")
	if a, ok := w.address(f.take("ipmi", "ipaddr"), f.take("ipmi", "netmask"), f.take("ipmi", "gateway")); ok {
		l := &link{name: inventory.BMC, network: "ipmi", addresses: []address{a}}
		l.setTag(f.take("ipmi", "tags", "vlan"))
		n.links = append(n.links, l)
	}
}

// address parses an address, which may have a prefix length.
func (w *warewulf) address(ip, mask, gateway value) (address, bool) {
	if mask.text == "0.0.0.0" { // a removed value
		mask.use()
		mask = value{}
	}
	if text, bits, ok := strings.Cut(ip.text, "/"); ok {
		mask.ifUnused("the node gets the prefix length of its address")
		ip.text = text
		mask = ip.withText(bits)
	}
	a := address{Addr: w.parseAddr(ip), from: ip, mask: mask.ifUnused(noAddress), bits: w.parseMask(mask), gateway: gateway.ifUnused(noAddress)}
	if a.bits > a.BitLen() && a.IsValid() {
		w.fail(mask.line, "%s: the prefix length %d is too large", mask.key, a.bits)
	}
	return a, a.IsValid() && !a.IsUnspecified()
}
