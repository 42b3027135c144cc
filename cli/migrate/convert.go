package migrate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// converter makes a document from a site.
type converter struct {
	*site
	Options
	doc      inventory.Document
	lines    map[string]int // see input.Document
	images   []Image
	settings inventory.ClusterSettings
	members  []*member
	domains  []string // the names of the boot networks of the file

	nets         []*network
	taken        map[netip.Addr]value // the name of the object and the line
	bootNetworks map[string]int       // the number of nodes that boot from each IPv4 network
	// The following maps have the existing groups and bmcsetups that nodes outside of the file use. The import never changes them.
	usedGroups, usedSetups map[string]bool
}

func newConverter(s *site, o Options) *converter {
	slices.SortFunc(s.nodes, func(a, b *node) int { return hostlist.Natural(a.name, b.name) })
	c := &converter{
		site: s, Options: o, lines: map[string]int{}, taken: map[netip.Addr]value{}, bootNetworks: map[string]int{},
		usedGroups: map[string]bool{}, usedSetups: map[string]bool{},
		doc: inventory.Document{
			Luna: inventory.DocumentVersion, Networks: inventory.Objects[inventory.NetworkSettings]{}, OSImages: inventory.Objects[inventory.OSImageSettings]{},
			BMCSetups: inventory.Objects[inventory.BMCSettings]{}, Groups: inventory.Objects[inventory.GroupSpec]{}, Nodes: inventory.Objects[inventory.NodeSpec]{},
			Switches: inventory.Objects[inventory.SwitchSpec]{}, OtherDevs: inventory.Objects[inventory.OtherDevSpec]{}, Files: inventory.Objects[inventory.FileSettings]{},
		},
	}
	c.settings = inventory.DefaultClusterSettings()
	if o.Existing.Cluster != nil {
		o.Existing.Cluster.Into(&c.settings)
	}
	for _, n := range s.nodes {
		c.lines["nodes/"+n.name] = n.line
	}
	for name, p := range o.Existing.Nodes {
		if c.lines["nodes/"+name] == 0 {
			c.usedGroups[p.Value.Group] = true
			if setup := o.Existing.Groups[p.Value.Group].Value.BMCSetup; setup != nil {
				c.usedSetups[*setup] = true
			}
		}
	}
	return c
}

func (c *converter) convert() {
	if _, exists := c.Existing.Groups[c.Group]; c.Group != "" && !exists {
		c.err = inventory.NotFound("group", c.Group)
		return
	}
	c.nameImagesAndTags()
	c.findNetworks()
	for _, d := range c.devices {
		c.addDevice(d)
	}
	members := lists.Map(c.nodes, c.member)
	c.members = members
	c.completeBootNetworks(members)
	for _, m := range members {
		c.keepHostname(m)
		c.listNewGateways(m.node)
		c.stateDefaultRoute(m, netip.PrefixFrom(netip.IPv4Unspecified(), 0))
		c.stateDefaultRoute(m, netip.PrefixFrom(netip.IPv6Unspecified(), 0))
		card := m.needs.Interfaces[inventory.BootIF]
		if boot := c.networkNamed(cmp.Or(card.Network4, card.Network6)); boot != nil {
			c.setNetwork(m.name, boot, &network{timeServers: m.timeServers})
		}
	}
	c.addBMCSetups(members)
	c.chooseGroups(members)
	for _, part := range split(members, byGroup) {
		c.addFiles(part[0].group, part)
		c.addGroup(part[0].group, part)
	}
	c.addForwarders()
	c.addRecords(members)
	c.listLeftovers(members)
	c.addNetworks()
}

// member is a node with the required settings of a group.
type member struct {
	*node
	addresses map[string]inventory.Addresses
	needs     needs
	oldGroup  string // "" for a new node
	group     string
}

// needs are the settings that all nodes of a group have in common.
type needs struct {
	OSImage, BMCSetup string
	Domain            string // a network or noDomain; "": the boot network
	Storage           storage
	Interfaces        map[string]inventory.InterfaceSpec
}

// member places the addresses of a node, and drops the options and the variables that Luna would refuse.
func (c *converter) member(n *node) *member {
	m := &member{node: n, addresses: map[string]inventory.Addresses{}, oldGroup: c.Existing.Nodes[n.name].Value.Group}
	m.needs = needs{Storage: n.storage, OSImage: c.osimage(m), Interfaces: map[string]inventory.InterfaceSpec{}}
	for _, l := range n.links {
		if l.canHaveMembers() && len(l.settings.Members) == 0 {
			reason := fmt.Sprintf("the file has no members for the %s, so it has no connection: set its members in the group", l.kind())
			c.alert(n.name, value{key: "the members of " + l.name, line: cmp.Or(l.line, n.line)}, reason)
		}
		c.setMTU(n, l)
		spec, has := inventory.InterfaceSpec{InterfaceSettings: l.settings}, inventory.Addresses{}
		for _, a := range l.addresses {
			switch net := c.place(n.name, a, l.name == inventory.BootIF && a.Is4()); {
			case net == nil:
			case a.Is4():
				spec.Network4, has.V4 = net.name, a.Addr
			default:
				spec.Network6, has.V6 = net.name, a.Addr
			}
		}
		if has != (inventory.Addresses{}) {
			m.addresses[l.name] = has
		} else if l.name == inventory.BMC {
			continue
		}
		if l.name == inventory.BootIF && spec.Network4 != "" {
			c.bootNetworks[spec.Network4]++
		}
		m.needs.Interfaces[l.name] = spec
	}
	n.options = slices.DeleteFunc(n.options, func(v value) bool {
		_, faults := inventory.SplitKernopts(strings.ReplaceAll(v.text, `"`, "")) // a quoted text can span several values
		if faults != nil {
			option, _, _ := strings.Cut(v.text, "=")
			c.drop(n.name, v.named(v.key+" "+option), strings.TrimPrefix(faults[0], "'"+strings.ReplaceAll(v.text, `"`, "")+"': "))
		}
		return faults != nil
	})
	n.vars = c.variables(n)
	return m
}

var notInVariable = regexp.MustCompile(`[^A-Za-z0-9_]`)

// variables returns the variables of a node with names that templates can use. Readers can see variables, so passwords are left out.
func (c *converter) variables(n *node) map[string]value {
	vars := map[string]value{}
	for _, name := range slices.Sorted(maps.Keys(n.vars)) {
		v, valid := n.vars[name], notInVariable.ReplaceAllString(name, "_")
		if valid == "" || valid[0] >= '0' && valid[0] <= '9' {
			valid = "_" + valid
		}
		switch {
		case secretName.MatchString(name):
			c.drop(n.name, v, "the name suggests a secret, and all users of Luna can read variables: use a secret file")
		case len(valid) > inventory.MaxName, valid != name && cmp.Or(n.vars[valid].line, vars[valid].line) > 0:
			c.drop(n.name, v, "the name is not possible for a variable")
		default:
			if vars[valid] = v; valid != name {
				c.drop(n.name, value{key: "the name of " + v.key, line: v.line}, "the variable is called "+valid)
			}
		}
	}
	return vars
}

var secretName = regexp.MustCompile(`(?i)passw|passphrase|(^|[^a-z])pass$|pwd?$|secret|token|credential|(private|api|munge).?key`)

// osimage returns the osimage of a node, and adds a missing osimage without an image directory.
func (c *converter) osimage(n *member) string {
	name := n.image.use()
	if name == "" {
		name = cmp.Or(c.Existing.Groups[c.Group].Value.OSImage, c.Existing.Groups[n.oldGroup].Value.OSImage, "default")
		c.drop(n.name, value{key: "the image", line: n.line}, "the file has none, so the node boots the osimage "+name)
	}
	name = c.presentImage(name)
	if c.lines["osimages/"+name] > 0 {
		return name
	}
	c.lines["osimages/"+name] = cmp.Or(n.image.line, n.line)
	c.images = append(c.images, Image{name, c.imageDirs[n.image.text]})
	if _, exists := c.Existing.OSImages[name]; !exists {
		c.doc.OSImages[name] = inventory.Given(inventory.OSImageSettings{Path: c.imageDirOf(name)})
	}
	return name
}

// imageDirOf returns the path that an import gives to a new osimage.
func (c *converter) imageDirOf(image string) string {
	return path.Join(cmp.Or(c.settings.Path, inventory.DefaultClusterSettings().Path), "os", image)
}

// presentImage returns the name that an imported osimage has now. A renamed osimage keeps its path.
func (c *converter) presentImage(image string) string {
	if _, exists := c.Existing.OSImages[image]; exists {
		return image
	}
	imageDir := c.imageDirOf(image)
	for name, p := range c.Existing.OSImages {
		if p.Value.Path == imageDir {
			return name
		}
	}
	return image
}

// completeBootNetworks selects a network for the nodes without a boot address: the network of most nodes.
func (c *converter) completeBootNetworks(members []*member) {
	usual := ""
	for _, n := range c.nets {
		if c.bootNetworks[n.name] > c.bootNetworks[usual] {
			usual = n.name
		}
	}
	for _, n := range c.nets {
		isOnlyChoice := len(c.nets) == 1 && (n.exists || c.program == XCAT) // a new network of Warewulf is that of other interfaces
		mayBoot := n.Range != nil || isOnlyChoice
		if usual == "" && n.Prefix.Addr().Is4() && mayBoot {
			usual = n.name
		}
	}
	for _, m := range members {
		spec := m.needs.Interfaces[inventory.BootIF]
		if spec.Network4+spec.Network6 != "" {
			continue
		}
		reason := "the file has none, and no boot network is known: give a network to BOOTIF in the group"
		spec.Network4 = usual
		if has := c.Existing.Groups[m.oldGroup].Value.Interfaces[inventory.BootIF]; has != nil {
			spec.Network4 = cmp.Or(has.Value.Network4, usual)
		}
		if spec.Network4 != "" {
			reason = fmt.Sprintf("the file has none, so a new node gets a free address in network '%s'", spec.Network4)
			c.bootNetworks[spec.Network4]++
		}
		m.needs.Interfaces[inventory.BootIF] = spec
		c.alert(m.name, value{key: "the boot address", line: m.line}, reason)
	}
}

// maxLogins limits the bmcsetups. Each bmcsetup needs a separate group.
const maxLogins = 10

// addBMCSetups adds a bmcsetup for each login.
func (c *converter) addBMCSetups(members []*member) {
	logins := map[inventory.BMCLogin]string{}
	for _, m := range members {
		login := inventory.BMCLogin{User: m.user.text, Password: m.password.text}
		c.keepBMCSetup(m)
		logins[login] = cmp.Or(logins[login], m.needs.BMCSetup)
	}
	tooMany := len(logins) > maxLogins
	for _, m := range members {
		login := inventory.BMCLogin{User: m.user.use(), Password: m.password.use()}
		reason := ""
		switch {
		case m.user.text == "" || m.password.text == "":
			reason = "the file has no complete login"
		case tooMany:
			reason = fmt.Sprintf("the file has more than %d logins, and a group has only one", maxLogins)
		case login.Validate("") != nil:
			reason = "IPMI allows 16 bytes for the user and 20 for the password"
		}
		if reason != "" {
			line := cmp.Or(m.password.line, m.user.line, c.taken[m.addresses[inventory.BMC].V4].line)
			c.alert(m.name, value{key: "the login of the BMC", line: line}, reason+": add a bmcsetup to the group")
			continue
		}
		if logins[login] == "" {
			logins[login] = c.addBMCSetup(login, m.password.line)
		}
		m.needs.BMCSetup = cmp.Or(m.needs.BMCSetup, logins[login])
	}
}

// keepBMCSetup lets a node keep a bmcsetup that has its login.
func (c *converter) keepBMCSetup(m *member) {
	name := c.Existing.Groups[m.oldGroup].Value.BMCSetup
	if name == nil {
		return
	}
	if has := c.Existing.BMCSetups[*name].Value; has.User == m.user.text && has.Password == m.password.text {
		m.needs.BMCSetup = *name
		c.usedSetups[*name] = true
	}
}

func (c *converter) addBMCSetup(login inventory.BMCLogin, line int) string {
	name := freeName(strings.ToLower(c.program), func(name string) bool {
		has := c.Existing.BMCSetups[name].Value
		return c.lines["bmcsetups/"+name] == 0 && (!c.usedSetups[name] || has.User == login.User && has.Password == login.Password)
	})
	c.lines["bmcsetups/"+name] = line
	settings := inventory.BMCSettings{User: login.User, Password: login.Password}
	if _, exists := c.Existing.BMCSetups[name]; !exists && c.program == Warewulf {
		settings.UserID = 2 // Warewulf writes this user, and a BMC refuses two users with the same name
	}
	c.doc.BMCSetups[name] = inventory.Given(settings)
	return name
}

// addDevice adds a switch or an otherdev.
func (c *converter) addDevice(d *device) {
	n := c.place(d.name, d.address, false)
	switch {
	case n == nil:
	case d.isSwitch:
		c.lines["switches/"+d.name] = d.line
		c.doc.Switches[d.name] = inventory.Given(inventory.SwitchSpec{Network: n.name, Addr: d.address.Addr, Read: d.community.use()})
	default:
		c.lines["otherdevs/"+d.name] = d.line
		c.doc.OtherDevs[d.name] = inventory.Given(inventory.OtherDevSpec{Connected: map[string]netip.Addr{n.name: d.address.Addr}, MAC: unlessZero(d.mac)})
	}
}

// addNode adds a node with the options and the variables that its group lacks.
func (c *converter) addNode(m *member, group string, options []value, vars inventory.Vars) {
	spec := inventory.NodeSpec{
		Group: group, MAC: unlessZero(m.mac), OtherMACs: m.cards,
		SetupBMC: m.setupBMC.isYes(false), BMCMAC: unlessZero(m.bmcMAC), Comment: unlessZero(m.comment.use()), KernOpts: joined(options),
	}
	if len(m.addresses) > 0 {
		spec.Interfaces = m.addresses
	}
	if _, exists := c.Existing.Switches[m.switchName.text]; exists || c.lines["switches/"+m.switchName.text] > 0 {
		spec.Switch = new(m.switchName.use())
		spec.Port = unlessZero(m.port.use())
	} else {
		const reason = "the switch is unknown: add it with luna switch add, and import the file again"
		c.drop(m.name, m.switchName, reason)
		c.drop(m.name, m.port, reason)
	}
	given := []string{"kernopts"}
	if _, exists := c.Existing.Nodes[m.name]; !exists || m.setupBMC.text != "" {
		given = append(given, "setupbmc")
	}
	p := inventory.Given(spec, given...)
	// Tags and variables that the file does not have stay.
	has := c.Existing.Nodes[m.name].Value
	var tags []string
	for _, v := range m.tags {
		if tag := v.use(); !slices.Contains(has.Tags, tag) && !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	moved := inventory.Vars{}
	for name := range m.vars {
		if vars[name] == "" && has.Vars[name] != "" { // the group has the variable now
			moved[name] = ""
		}
	}
	maps.Copy(moved, vars)
	extend(c, &p, "tags+", tags, len(tags))
	extend(c, &p, "vars+", moved, len(moved))
	c.doc.Nodes[m.name] = p
}

// extend adds elements to a list of a patch, if their count is not zero.
func extend[T any](c *converter, p *inventory.Patch[T], key string, elements any, count int) {
	if count == 0 {
		return
	}
	b, err := json.Marshal(elements)
	if err == nil {
		err = p.Set(key, b)
	}
	c.err = cmp.Or(c.err, err)
}

func unlessZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// joined returns the texts with blanks between them.
func joined(values []value) string {
	return strings.Join(lists.Map(values, func(v value) string { return v.text }), " ")
}
