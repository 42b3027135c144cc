package fsm_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// state is a parsed snapshot. The checks of state use neither package fsm nor the lookups of package inventory, so a
// wrong lookup cannot hide an error.
type state struct {
	Sequence  inventory.Sequence
	Cluster   *inventory.Cluster
	Networks  []inventory.Network
	OSImages  []inventory.OSImage
	Versions  []inventory.ImageVersion
	BMCSetups []inventory.BMCSetup
	Groups    []inventory.Group
	Switches  []inventory.Switch
	OtherDevs []inventory.OtherDev
	Nodes     []inventory.Node
	Statuses  []inventory.Status
	Heads     []inventory.Head
	Leases    []inventory.Lease
	Retired   []inventory.Retired
	Used      []inventory.UsedAddress
	Deleted   []inventory.DeletedVersion
	Owners    []inventory.Owner
	Entries   []inventory.Entry
	Receipts  int
	Invites   []inventory.Invite
	Logins    []inventory.BMCRecord
	Redfish   []inventory.RedfishState
	Proofs    []inventory.Proof
	Attempts  []inventory.Attempt
	Tests     []inventory.TestRecord
	Hardware  []inventory.HardwareRecord
	Accounts  []inventory.Account
	Files     []inventory.File
	Netboots  []inventory.Netboot
	Promoted  []inventory.PromotedFile
	Staging   []inventory.Staging
	Uploads   []inventory.Upload
}

// parser parses snapshots, and decodes equal lines only once. Its states share the lists and maps inside their objects.
type parser struct{ records map[string]*record }

// record is a line of a snapshot.
type record struct {
	Table  string          `json:"t"`
	JSON   json.RawMessage `json:"o"`
	object any             // nil until appendJSON has decoded the JSON
}

func (p *parser) parse(snapshot string) (*state, error) {
	if p.records == nil {
		p.records = map[string]*record{}
	}
	s := &state{}
	_, lines, _ := strings.Cut(snapshot, "\n") // after the header
	for line := range strings.Lines(lines) {
		r, isKnown := p.records[line]
		if !isKnown {
			r = &record{}
			if err := json.Unmarshal([]byte(line), r); err != nil {
				return nil, err
			}
			p.records[line] = r
		}
		if err := s.add(r); err != nil {
			return nil, fmt.Errorf("%s: %w", r.Table, err)
		}
	}
	return s, nil
}

func (s *state) add(r *record) error {
	switch r.Table {
	case "sequence":
		return json.Unmarshal(r.JSON, &s.Sequence)
	case "cluster":
		return json.Unmarshal(r.JSON, &s.Cluster)
	case "network":
		return appendJSON(&s.Networks, r)
	case "osimage":
		return appendJSON(&s.OSImages, r)
	case "version":
		return appendJSON(&s.Versions, r)
	case "bmcsetup":
		return appendJSON(&s.BMCSetups, r)
	case "group":
		return appendJSON(&s.Groups, r)
	case "switch":
		return appendJSON(&s.Switches, r)
	case "otherdev":
		return appendJSON(&s.OtherDevs, r)
	case "node":
		return appendJSON(&s.Nodes, r)
	case "status":
		return appendJSON(&s.Statuses, r)
	case "head":
		return appendJSON(&s.Heads, r)
	case "lease":
		return appendJSON(&s.Leases, r)
	case "retired":
		return appendJSON(&s.Retired, r)
	case "deleted-version":
		return appendJSON(&s.Deleted, r)
	case "address":
		return appendJSON(&s.Owners, r)
	case "log":
		return appendJSON(&s.Entries, r)
	case "receipt":
		s.Receipts++
		return nil
	case "invite":
		return appendJSON(&s.Invites, r)
	case "account":
		return appendJSON(&s.Accounts, r)
	case "file":
		return appendJSON(&s.Files, r)
	case "bmc-login":
		return appendJSON(&s.Logins, r)
	case "proof":
		return appendJSON(&s.Proofs, r)
	case "image-test":
		return appendJSON(&s.Tests, r)
	case "attempt":
		return appendJSON(&s.Attempts, r)
	case "hardware":
		return appendJSON(&s.Hardware, r)
	case "netboot":
		return appendJSON(&s.Netboots, r)
	case "upload":
		return appendJSON(&s.Uploads, r)
	case "used-address":
		return appendJSON(&s.Used, r)
	case "promoted-file":
		return appendJSON(&s.Promoted, r)
	case "staging":
		return appendJSON(&s.Staging, r)
	case "redfish":
		return appendJSON(&s.Redfish, r)
	}
	return fmt.Errorf("a table that the test does not know")
}

func appendJSON[T any](list *[]T, r *record) error {
	if r.object == nil {
		var o T
		if err := json.Unmarshal(r.JSON, &o); err != nil {
			return err
		}
		r.object = o
	}
	*list = append(*list, r.object.(T))
	return nil
}

// consistent returns an error if the state is inconsistent.
func consistent(inv *inventory.Inventory) error {
	snapshot, err := text(inv)
	if err != nil {
		return err
	}
	s, err := new(parser).parse(snapshot)
	if err != nil {
		return err
	}
	return s.consistent()
}

func (s *state) consistent() error {
	for _, check := range []func() error{
		s.checkNames, s.checkIDs, s.checkReferences, s.checkAddresses, s.checkRanges, s.checkRetired, s.checkUsed, s.checkContents, s.checkHistories,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (s *state) checkNames() error {
	seen := map[string]bool{}
	once := func(kind, name string) error {
		if seen[kind+"/"+name] {
			return fmt.Errorf("two of type %s have %s", kind, name)
		}
		seen[kind+"/"+name] = true
		return nil
	}
	var errs []error
	for _, o := range s.Networks {
		errs = append(errs, once("network", o.Name), once("prefix", o.Prefix.String()))
	}
	for _, o := range s.OSImages {
		errs = append(errs, once("osimage", o.Name), once("path", o.Path))
	}
	for _, o := range s.BMCSetups {
		errs = append(errs, once("bmcsetup", o.Name))
	}
	for _, o := range s.Groups {
		errs = append(errs, once("group", o.Name))
		for _, i := range o.Interfaces {
			errs = append(errs, once("interface", fmt.Sprint(o.ID, i.Name)))
		}
	}
	for _, o := range s.Switches {
		errs = append(errs, once("switch", o.Name))
	}
	for _, o := range s.OtherDevs {
		errs = append(errs, once("otherdev", o.Name))
	}
	for _, o := range s.Nodes {
		errs = append(errs, once("node", o.Name))
		if o.MAC != "" {
			errs = append(errs, once("mac", string(o.MAC)))
		}
	}
	for _, o := range s.Heads {
		errs = append(errs, once("head", o.Name))
	}
	return firstError(errs)
}

func firstError(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// checkIDs verifies that each ID is unique and not above the last assigned ID.
func (s *state) checkIDs() error {
	seen := map[inventory.ID]string{}
	once := func(id inventory.ID, what string) error {
		if other, twice := seen[id]; twice || id == 0 || id > s.Sequence.NextID {
			return fmt.Errorf("%s has ID %d of %d, as %s", what, id, s.Sequence.NextID, other)
		}
		seen[id] = what
		return nil
	}
	var errs []error
	for _, o := range s.Networks {
		errs = append(errs, once(o.ID, "network "+o.Name))
	}
	for _, o := range s.OSImages {
		errs = append(errs, once(o.ID, "osimage "+o.Name))
	}
	for _, o := range s.BMCSetups {
		errs = append(errs, once(o.ID, "bmcsetup "+o.Name))
	}
	for _, o := range s.Groups {
		errs = append(errs, once(o.ID, "group "+o.Name))
		for _, i := range o.Interfaces {
			errs = append(errs, once(i.ID, "interface "+i.Name))
		}
	}
	for _, o := range s.Switches {
		errs = append(errs, once(o.ID, "switch "+o.Name))
	}
	for _, o := range s.OtherDevs {
		errs = append(errs, once(o.ID, "otherdev "+o.Name))
	}
	for _, o := range s.Nodes {
		errs = append(errs, once(o.ID, "node "+o.Name))
	}
	for _, o := range s.Heads {
		errs = append(errs, once(o.ID, "head "+o.Name))
	}
	return firstError(errs)
}

// family returns the prefixes of the IPv4 or IPv6 networks by network ID.
func (s *state) family(is6 bool) map[inventory.ID]netip.Prefix {
	m := map[inventory.ID]netip.Prefix{}
	for _, n := range s.Networks {
		if n.Prefix.Addr().Is6() == is6 {
			m[n.ID] = n.Prefix
		}
	}
	return m
}

func (s *state) checkReferences() error {
	known := map[string]bool{}
	ref := func(of string, id inventory.ID) string { return fmt.Sprintf("%s %d", of, id) }
	for _, o := range s.Networks {
		known[ref("network", o.ID)] = true
	}
	for _, o := range s.OSImages {
		known[ref("osimage", o.ID)] = true
	}
	for _, o := range s.BMCSetups {
		known[ref("bmcsetup", o.ID)] = true
	}
	for _, o := range s.Groups {
		known[ref("group", o.ID)] = true
	}
	for _, o := range s.Switches {
		known[ref("switch", o.ID)] = true
	}
	for _, o := range s.Nodes {
		known[ref("node", o.ID)] = true
	}
	for _, o := range s.Heads {
		known[ref("head", o.ID)] = true
	}
	var refs []string
	optional := func(of string, id inventory.ID) {
		if id != 0 {
			refs = append(refs, ref(of, id))
		}
	}
	for _, o := range s.Networks {
		optional("head", o.Duty.Holder)
	}
	for _, o := range s.Versions {
		refs = append(refs, ref("osimage", o.Image))
		for _, h := range o.Holders {
			refs = append(refs, ref("head", h))
		}
	}
	for _, o := range s.Groups {
		refs = append(refs, ref("osimage", o.OSImage))
		optional("bmcsetup", o.BMCSetup)
		optional("network", o.Domain)
		for _, i := range o.Interfaces {
			optional("network", i.Network4)
			optional("network", i.Network6)
		}
		if _, ok := o.Interface(ptrValue(o.TorrentIF)); !ok && o.TorrentIF != nil {
			return fmt.Errorf("group %s has no torrent_if %s", o.Name, *o.TorrentIF)
		}
	}
	for _, o := range s.Switches {
		refs = append(refs, ref("network", o.Network))
		optional("head", o.Duty.Holder)
	}
	for _, o := range s.OtherDevs {
		for id := range o.Connected {
			refs = append(refs, ref("network", id))
		}
	}
	for _, o := range s.Nodes {
		refs = append(refs, ref("group", o.Group))
		optional("switch", o.Switch)
		if !slices.IsSorted(o.Tags) || len(slices.Compact(slices.Clone(o.Tags))) != len(o.Tags) {
			return fmt.Errorf("the tags of node %s are %v", o.Name, o.Tags)
		}
	}
	for _, o := range s.Statuses {
		// A deleted node leaves the facts about its disks and the number of its machine for an undo, and nothing else.
		facts := inventory.Status{Node: o.Node, Machine: o.Machine, Installed: o.Installed, Disks: o.Disks}
		isEmpty := o.Disks == (inventory.DiskStatus{}) && o.Machine == 0
		if !reflect.DeepEqual(o, facts) || isEmpty {
			refs = append(refs, ref("node", o.Node))
		}
	}
	for _, o := range s.Attempts {
		refs = append(refs, ref("node", o.Node))
	}
	for _, o := range s.Hardware {
		refs = append(refs, ref("node", o.Node))
	}
	for _, o := range s.Redfish {
		refs = append(refs, ref("node", o.Node))
	}
	for _, o := range s.Logins {
		if id := inventory.ID(0); strings.HasPrefix(o.Of, "node ") {
			if _, err := fmt.Sscanf(o.Of, "node %d", &id); err != nil {
				return err
			}
			refs = append(refs, ref("node", id))
		}
	}
	for _, o := range s.Leases {
		refs = append(refs, ref("network", o.Network))
	}
	for _, r := range refs {
		if !known[r] {
			return fmt.Errorf("something refers to %s, which is gone", r)
		}
	}
	if s.Cluster != nil && s.Cluster.Deleted && len(refs) > 0 {
		return fmt.Errorf("the cluster is deleted and not empty")
	}
	return nil
}

func ptrValue(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// heads returns the addresses of the heads.
func (s *state) heads() map[netip.Addr]bool {
	m := map[netip.Addr]bool{}
	for _, h := range s.Heads {
		m[h.Address] = true
		for _, p := range h.Addresses {
			m[p.Addr()] = true
		}
	}
	return m
}

// checkAddresses verifies that the table of owners matches the objects, and that each address has one owner and lies in
// the owner's network.
func (s *state) checkAddresses() error {
	var errs []error
	want := map[netip.Addr]inventory.Owner{}
	four, six := s.family(false), s.family(true)
	put := func(o inventory.Owner) {
		p, ok := four[o.Network]
		if !ok {
			p = six[o.Network]
		}
		if !p.Contains(o.Addr) {
			errs = append(errs, fmt.Errorf("%v lies outside its network %s", o, p))
		}
		if other, twice := want[o.Addr]; twice {
			errs = append(errs, fmt.Errorf("%v and %v have one address", o, other))
		}
		want[o.Addr] = o
	}
	heads := s.heads()
	for _, n := range s.Networks {
		if !n.Prefix.Contains(n.NSIP) {
			errs = append(errs, fmt.Errorf("network %s has its name server at %v", n.Name, n.NSIP))
		}
		if !heads[n.NSIP] {
			put(inventory.Owner{Addr: n.NSIP, Network: n.ID, Type: "network", ID: n.ID})
		}
		for _, a := range n.Reserved {
			put(inventory.Owner{Addr: a, Network: n.ID, Type: "reserved", ID: n.ID})
		}
	}
	for _, o := range s.Switches {
		put(inventory.Owner{Addr: o.Addr, Network: o.Network, Type: "switch", ID: o.ID})
	}
	for _, o := range s.OtherDevs {
		for n, a := range o.Connected {
			put(inventory.Owner{Addr: a, Network: n, Type: "otherdev", ID: o.ID})
		}
	}
	groups := map[inventory.ID]inventory.Group{}
	for _, g := range s.Groups {
		groups[g.ID] = g
	}
	for _, o := range s.Nodes {
		left := len(o.Interfaces)
		for _, i := range groups[o.Group].Interfaces {
			a, ok := o.Interfaces[i.ID]
			if ok {
				left--
			}
			_, is4 := four[i.Network4]
			_, is6 := six[i.Network6]
			if a.V4.IsValid() != is4 || a.V6.IsValid() != is6 || (i.Network4 != 0) != is4 || (i.Network6 != 0) != is6 {
				errs = append(errs, fmt.Errorf("node %s has %v on %v", o.Name, a, i))
			}
			if is4 {
				put(inventory.Owner{Addr: a.V4, Network: i.Network4, Type: "node", ID: o.ID, Iface: i.ID})
			}
			if is6 {
				put(inventory.Owner{Addr: a.V6, Network: i.Network6, Type: "node", ID: o.ID, Iface: i.ID})
			}
		}
		if left != 0 {
			errs = append(errs, fmt.Errorf("node %s has addresses on interfaces that are gone: %v", o.Name, o.Interfaces))
		}
	}
	for _, o := range s.Owners {
		if want[o.Addr] != o {
			errs = append(errs, fmt.Errorf("%v is lost: %v", o, want[o.Addr]))
		}
		delete(want, o.Addr)
	}
	for _, o := range want {
		errs = append(errs, fmt.Errorf("%v is free to be given away", o))
	}
	return firstError(errs)
}

// checkRanges verifies that networks do not overlap, that no address in a DHCP range has an owner, and that every lease
// is in a range.
func (s *state) checkRanges() error {
	ranges := map[inventory.ID]inventory.AddrRanges{}
	for k, n := range s.Networks {
		ranges[n.ID] = n.Range
		for _, other := range s.Networks[:k] {
			if other.Prefix.Overlaps(n.Prefix) {
				return fmt.Errorf("networks %s and %s overlap", n.Name, other.Name)
			}
		}
		for _, o := range s.Owners {
			if n.Range.Contains(o.Addr) {
				return fmt.Errorf("%v lies in the range of network %s", o, n.Name)
			}
		}
		if n.Range.Contains(s.Cluster.FrontendAddress) {
			return fmt.Errorf("the front end lies in the range of network %s", n.Name)
		}
		for _, r := range n.Range {
			if !n.Prefix.Contains(r.Start) || !n.Prefix.Contains(r.End) {
				return fmt.Errorf("the range of network %s is %v", n.Name, n.Range)
			}
		}
	}
	for _, l := range s.Leases {
		if !ranges[l.Network].Contains(l.Addr) {
			return fmt.Errorf("the lease %v lies outside of its range", l)
		}
	}
	return nil
}

// hasAddress reports whether a machine has an address, as a node or by a lease.
func (s *state) hasAddress(r inventory.Retired) bool {
	for _, n := range s.Nodes {
		for _, i := range n.Interfaces {
			if n.MAC == r.MAC && i.V4 == r.Addr {
				return r.Until.IsZero() // the entry of a lease stays
			}
		}
	}
	leased := slices.ContainsFunc(s.Leases, func(l inventory.Lease) bool { return l.MAC == r.MAC && l.Addr == r.Addr })
	return leased && r.Index == 0 // the entry of a node stays
}

// checkRetired verifies that an address is retired once per machine, and not for the machine with the address.
// checkRetired also verifies deleted versions, the format and the clock.
func (s *state) checkRetired() error {
	type key struct {
		addr netip.Addr
		mac  inventory.MAC
	}
	seen := map[key]bool{}
	for _, r := range s.Retired {
		k := key{r.Addr, r.MAC}
		switch {
		case seen[k] || !r.Addr.IsValid() || r.MAC == "":
			return fmt.Errorf("%v is retired from nobody, or twice", r)
		case s.hasAddress(r):
			return fmt.Errorf("%v is retired from the machine that has it", r)
		case r.Index == 0 && r.Until.IsZero(), (r.Index == 0) != (r.Node == ""):
			return fmt.Errorf("%v is neither a node's nor a lease", r)
		case r.At.After(s.Sequence.Clock) || r.At.IsZero():
			return fmt.Errorf("%v was retired at %v, by a clock that is at %v", r, r.At, s.Sequence.Clock)
		}
		seen[k] = true
	}
	for _, v := range s.Deleted {
		if slices.ContainsFunc(s.OSImages, func(o inventory.OSImage) bool { return o.ID == v.Image }) || len(v.Holders) == 0 || !s.Sequence.Clock.Before(v.Until) {
			return fmt.Errorf("version %s of osimage %d is kept as a deleted one until %v, by a clock that is at %v, for heads %v", v.ID, v.Image, v.Until, s.Sequence.Clock, v.Holders)
		}
		for _, h := range v.Holders {
			if !slices.ContainsFunc(s.Heads, func(o inventory.Head) bool { return o.ID == h }) {
				return fmt.Errorf("the deleted version %s is held by head %d, which does not exist", v.ID, h)
			}
		}
	}
	q := s.Sequence
	if q.Format < 1 || q.Format == inventory.ObsoleteFormat || q.Format > inventory.FormatVersion || q.Clock.IsZero() {
		return fmt.Errorf("the state is of format %d, with clock %v, held %t, %d retired addresses", q.Format, q.Clock, q.Held, len(s.Retired))
	}
	return nil
}

// lowestFree returns the lowest free address of a network by a linear search. If a head is away, retired addresses are
// in use. So are the addresses that machines still have.
func (s *state) lowestFree(n inventory.Network) netip.Addr {
	used := s.heads()
	for _, u := range s.Used {
		used[u.Addr] = used[u.Addr] || u.Reserved
	}
	if s.Sequence.Held {
		for _, r := range s.Retired {
			used[r.Addr] = true
		}
	}
	used[s.Cluster.FrontendAddress] = true
	for _, o := range s.Owners {
		used[o.Addr] = true
	}
	for a := n.Prefix.Addr().Next(); n.Prefix.Contains(a.Next()); a = a.Next() {
		if !used[a] && !n.Range.Contains(a) {
			return a
		}
	}
	return netip.Addr{}
}

// objects returns the objects of administrators by type and ID, without the fields that heads change.
func (s *state) objects() map[string]string {
	m := map[string]string{}
	put := func(kind string, id any, o any) {
		var b bytes.Buffer
		if err := json.NewEncoder(&b).Encode(o); err != nil {
			panic(err)
		}
		m[fmt.Sprintf("%s %v", kind, id)] = strings.TrimSpace(b.String())
	}
	if s.Cluster != nil {
		c := *s.Cluster
		c.Secrets, c.Generation = inventory.Secrets{}, 0
		c.BMCNumbers = inventory.PasswordNumbers{}
		put("cluster", 0, c)
	}
	for _, o := range s.Networks {
		o.Duty = inventory.Duty{}
		put("network", o.ID, o)
	}
	for _, o := range s.OSImages {
		put("osimage", o.ID, o)
	}
	for _, o := range s.BMCSetups {
		put("bmcsetup", o.ID, o)
	}
	for _, o := range s.Groups {
		put("group", o.ID, o)
	}
	for _, o := range s.Switches {
		o.Duty = inventory.Duty{}
		put("switch", o.ID, o)
	}
	for _, o := range s.OtherDevs {
		put("otherdev", o.ID, o)
	}
	for _, o := range s.Nodes {
		put("node", o.ID, o)
	}
	for _, o := range s.Netboots {
		put("netboot", o.ID, o)
	}
	for _, o := range s.Accounts {
		put("account", o.ID, o)
	}
	for _, o := range s.Files {
		put("file", o.ID, o)
	}
	return m
}

// checkUsed verifies that each used address belongs to its holder, unless the address is reserved.
func (s *state) checkUsed() error {
	for _, u := range s.Used {
		isOwn := slices.ContainsFunc(s.Owners, func(o inventory.Owner) bool { return o.Addr == u.Addr && o.ID == u.Holder })
		if !isOwn && !u.Reserved {
			return fmt.Errorf("%s has lost the used address %s, which is not reserved", u.Name, u.Addr)
		}
	}
	return nil
}

// checkHistories verifies that the history of a group or an osimage has no version twice, and none that is rolled back.
func (s *state) checkHistories() error {
	for _, o := range s.OSImages {
		histories := map[string]inventory.Promotions{"osimage " + o.Name: o.Promoted}
		for _, g := range s.Groups {
			if g.OSImage == o.ID {
				histories["group "+g.Name] = g.Promoted
			}
		}
		for owner, history := range histories {
			for _, p := range history {
				if o.IsRolledBack(p.Version) || len(history.Without(p.Version)) != len(history)-1 {
					return fmt.Errorf("%s has the history %v, and %q is rolled back", owner, history, o.RolledBack)
				}
			}
		}
	}
	return nil
}
