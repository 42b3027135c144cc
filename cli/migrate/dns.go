package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// This file keeps the names that the nodes resolve: those of the site, of each other, and of their servers.

// addForwarders lets the heads ask the name servers of the site. A node that asked them itself would not find the other nodes.
func (c *converter) addForwarders() {
	has := c.settings.DNSForwarders
	var added []netip.Addr
	for _, v := range c.forwarders {
		if v.text == xcatMaster {
			v.use()
			continue
		}
		for _, a := range c.servers("the site", v) {
			isReplaced := slices.Contains(c.Heads, a) || a == c.hosts[xcatMaster]
			if isReplaced || slices.Contains(has, a) || slices.Contains(added, a) {
				continue
			}
			added = append(added, a)
			if len(has) > 0 {
				c.drop("the site", v, "the cluster has other dns_forwarders, so the heads ask this server only if those do not answer")
			}
		}
	}
	if added != nil {
		c.doc.Cluster = &inventory.Patch[inventory.ClusterSettings]{}
		extend(c, c.doc.Cluster, "dns_forwarders+", added, len(added))
	}
	for _, n := range c.nets {
		isOther := func(a netip.Addr) bool { return !slices.Contains(has, a) && !slices.Contains(added, a) }
		asksOnlyForwarders := len(n.DNS) > 0 && !slices.ContainsFunc(n.DNS, isOther)
		if c.settings.DNS && c.bootNetworks[n.name] > 0 && asksOnlyForwarders {
			c.advise(n.name, value{key: "nameservers", line: 1}, "the nodes ask the forwarders instead of the heads, so they do not find each other", "luna network set "+n.name+" nameservers=")
		}
	}
}

// searchList returns the search domains of a network: the file's, after the domains in which the nodes have their names.
func (c *converter) searchList(n *network, inFile string) string {
	const maxDomains = 4 // older resolvers take six, and the site needs some
	own := strings.FieldsFunc(inFile, func(r rune) bool { return strings.ContainsRune(" ,;", r) })
	var needed []string
	if slices.Contains(c.domains, n.name) {
		needed = []string{n.name}
	}
	if needed != nil && len(c.domains) <= maxDomains {
		needed = append(needed, c.domains...)
	}
	all := lists.Unique(append(needed, own...))
	return strings.Join(all, " ")
}

// resolve returns the address of a name that only the other program knows. Without warewulf.conf, a head stands for the old server.
func (c *converter) resolve(v value) (netip.Addr, bool) {
	a, known := c.hosts[v.text]
	if known || v.text != oldServer || len(c.Heads) == 0 {
		return a, known
	}
	at := slices.IndexFunc(c.Heads, func(a netip.Addr) bool {
		n := c.networkOf(a)
		return n != nil && slices.Contains(c.domains, n.name)
	})
	a = c.Heads[max(at, 0)]
	c.alert(oldServer, value{key: "the server", line: 1}, fmt.Sprintf("the nodes expect its mounts and services on the head %s. If the old server keeps them, %s", a, addConf))
	return a, true
}

var hostWord = regexp.MustCompile(`[\w./-]+`)

// addRecords adds DNS records for the names of the other program that mounts, variables and kernel options use.
func (c *converter) addRecords(members []*member) {
	used := map[string]value{}
	for _, m := range members {
		for _, v := range slices.Concat(m.mounts, m.options, slices.Collect(maps.Values(m.vars))) {
			for _, word := range hostWord.FindAllString(v.text, -1) {
				if word == oldServer || c.hosts[word].IsValid() && !strings.Contains(word, ".") {
					used[word] = value{text: word, key: "the name " + word, line: 1}
				}
			}
		}
	}
	for _, n := range c.nets {
		for _, name := range slices.Sorted(maps.Keys(used)) {
			if c.bootNetworks[n.name] > 0 && !c.hasObject(name) {
				c.addRecord(n, used[name])
			}
		}
	}
}

// hasObject reports whether a node or an otherdev has the name, and so a record.
func (c *converter) hasObject(name string) bool {
	_, isNode := c.Existing.Nodes[name]
	_, isDevice := c.Existing.OtherDevs[name]
	return isNode || isDevice || c.lines["nodes/"+name] > 0
}

// addRecord adds a name to a network. Only an address from the files replaces an existing record.
func (c *converter) addRecord(n *network, name value) {
	lines := slices.Collect(strings.Lines(*cmp.Or(n.Include, new(""))))
	others := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return hostWord.FindString(line) == name.text })
	if len(others) < len(lines) && !c.hosts[name.text].IsValid() {
		return
	}
	a, known := c.resolve(name)
	if !known || !c.settings.DNS {
		c.alert(n.name, name, "the heads do not resolve it: add it to the name server of the nodes")
		return
	}
	kind := "A"
	if a.Is6() {
		kind = "AAAA"
	}
	record := fmt.Sprintln(name.text, "IN", kind, a)
	if !slices.Contains(lines, record) {
		n.Include = new(record + strings.Join(others, ""))
		n.hasNewRecords = true
	}
}
