package e94f7f4

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Route is an operation of e94f7f4 whose requests can need a translation.
type Route struct {
	Method, Path string
	// Successor is the operation that replaces the route. Successor is empty if only fields of the route have changed.
	Successor string
	translate func(*Request)
}

// Routes lists the operations with a translation. [Document] translates the body of POST /v1/document.
var Routes = []Route{
	{"POST", "/v1/networks", "POST /v1/networks/{name}", addNetwork},
	{"POST", "/v1/osimages", "POST /v1/osimages/{name}", addOSImage},
	{"POST", "/v1/bmcsetups", "POST /v1/bmcsetups/{name}", func(r *Request) { r.named("name") }},
	{"POST", "/v1/groups", "POST /v1/groups/{name}", addGroup},
	{"POST", "/v1/groups/{name}/clone", "POST /v1/groups/{name}", cloneGroup},
	{"POST", "/v1/switches", "POST /v1/switches/{name}", addSwitches},
	{"POST", "/v1/otherdevs", "POST /v1/otherdevs/{name}", addOtherDevs},
	{"PUT", "/v1/networks/{name}/range", "PATCH /v1/networks/{name}", setRange},
	{"DELETE", "/v1/networks/{name}/range", "PATCH /v1/networks/{name}", setRange},
	{"POST", "/v1/nodes", "", func(r *Request) { r.Name = take[string](r, "names") }},
	{"PATCH", "/v1/cluster", "", changeCluster},
	{"PATCH", "/v1/networks/{name}", "", changeNetwork},
	{"PATCH", "/v1/osimages/{name}", "", (*Request).dropName},
	{"PATCH", "/v1/bmcsetups/{name}", "", (*Request).dropName},
	{"PATCH", "/v1/groups/{name}", "", changeGroup},
	{"PATCH", "/v1/switches/{name}", "", changeSwitches},
	{"PATCH", "/v1/otherdevs/{name}", "", changeOtherDevs},
	{"PATCH", "/v1/nodes/{name}", "", changeNodes},
}

// Request is a request for the path /v1/SECTION/NAME. A translation changes everything except the section.
type Request struct {
	Method string
	Name   string // empty for the path /v1/SECTION
	Query  url.Values
	Body   []byte
	// State returns the newest inventory. Only a few translations need the inventory.
	State func() *inventory.Inventory
	// Notices belong into the answer.
	Notices []string

	fields object
	err    error // the first error
}

// Translate changes a request to the present form. Unknown fields stay, so that the present operation refuses them.
func (route Route) Translate(r *Request) error {
	if r.Method != http.MethodDelete && (!json.Valid(r.Body) || decode(r.Body, &r.fields) != nil || r.fields == nil) {
		if route.Successor != "" { // else the present operation reports the error
			r.refuse("the body of the request must be a JSON object")
		}
		return r.err
	}
	route.translate(r)
	if r.err == nil {
		r.Body, r.err = json.Marshal(r.fields)
	}
	return r.err
}

func (r *Request) fail(err error) { r.err = cmp.Or(r.err, err) }

func (r *Request) refuse(format string, args ...any) {
	r.fail(inventory.Errorf(inventory.KindInvalid, "", r.Name, format, args...))
}

// take removes a field from the request and returns the value. A missing field has the zero value.
func take[T any](r *Request, field string) (value T) {
	b, err := json.Marshal(r.fields[field])
	if err = cmp.Or(err, decode(b, &value)); err != nil {
		r.refuse("field '%s': %s", field, strings.TrimPrefix(err.Error(), "json: "))
	}
	delete(r.fields, field)
	return value
}

// put adds a field that replaces old fields.
func (r *Request) put(field string, value any) {
	if _, taken := r.fields[field]; taken {
		r.refuse("the request has the field '%s' and also its older form: use only '%[1]s'", field)
	}
	r.fields[field] = value
}

// need is take for a text that cannot be empty.
func (r *Request) need(field string) string {
	text := take[string](r, field)
	if text == "" {
		r.refuse("the field '%s' is needed", field)
	}
	return text
}

// named moves the name of a new object from a field to the path.
func (r *Request) named(field string) { r.Name = r.need(field) }

// dropName removes a field that repeats the name in the path. A different name stays, because the user may expect a rename.
func (r *Request) dropName() {
	if name := r.fields["name"]; name == r.Name || name == "" {
		delete(r.fields, "name")
	}
}

// omitEmpty removes fields whose empty value selected the default.
func (r *Request) omitEmpty(fields ...string) {
	for _, f := range fields {
		if v := r.fields[f]; v == nil || v == "" {
			delete(r.fields, f)
		}
	}
}

// address moves a '+' after an address to the query.
func (r *Request) address(text string) string {
	text, increment := strings.CutSuffix(text, "+")
	if increment {
		r.Query.Set("increment", "true")
	}
	return text
}

// inherit adds the fields of an existing object, unless the request has the fields.
func (r *Request) inherit(kind, name string) {
	inv := r.State()
	o := inv.Named(kind, name)
	if o == nil {
		r.fail(inventory.NotFound(kind, name))
		return
	}
	_, fields := inventory.Change{Object: kind, After: inventory.Record(o)}.Docs(inv, inv)
	var all object
	b, err := json.Marshal(fields)
	r.fail(cmp.Or(err, decode(b, &all)))
	for field, value := range all {
		if _, given := r.fields[field]; !given {
			r.fields[field] = value
		}
	}
}

func changeCluster(r *Request) {
	if take[*int](r, "seed_seconds") != nil {
		r.Notices = append(r.Notices, SeedNotice)
	}
}

func addNetwork(r *Request) {
	r.named("name")
	r.omitEmpty("ns_hostname", "ns_ip")
	r.put("network", r.need("prefix"))
}

func changeNetwork(r *Request) {
	r.dropName()
	rename(r.fields, "prefix", "network")
	rename(r.fields, "reserve", "reservedips+")
	rename(r.fields, "release", "reservedips-")
	if take[bool](r, "force") {
		r.Query.Set("force", "true")
	}
}

func setRange(r *Request) {
	r.Method = http.MethodPatch
	r.fields = object{"dhcp_range": rangeText(r.fields)}
}

func addOSImage(r *Request) {
	r.named("name")
	r.omitEmpty("kernopts", "grab_exclude_list")
	if from := take[string](r, "from"); from != "" {
		r.inherit("osimage", from)
	}
}

func addSwitches(r *Request) {
	r.named("names")
	r.omitEmpty("ip")
	changeSwitches(r)
}

func changeSwitches(r *Request) {
	if ip, ok := r.fields["ip"].(string); ok {
		r.fields["ip"] = r.address(ip)
	}
}

func addOtherDevs(r *Request) {
	r.named("names")
	r.put("connected", object{r.need("network"): r.address(r.need("ip"))})
}

func changeOtherDevs(r *Request) {
	if ip := take[*string](r, "ip"); ip != nil {
		r.put("connected", object{r.need("network"): r.address(*ip)})
	}
	delete(r.fields, "network") // no effect without an address
}

func changeNodes(r *Request) {
	rename(r.fields, "tag", "tags+")
	rename(r.fields, "untag", "tags-")
	addresses := take[[]struct {
		Interface string
		Addr      netip.Addr
		Increment bool
	}](r, "addresses")
	interfaces := map[string]inventory.Addresses{}
	increment := true
	for _, a := range addresses {
		both := interfaces[a.Interface]
		family := &both.V4
		if a.Addr.Is6() {
			family = &both.V6
		}
		if !a.Addr.IsValid() || family.IsValid() {
			r.refuse("interface '%s' needs an IP address, and can have one address of each family", a.Interface)
		}
		*family = a.Addr
		interfaces[a.Interface] = both
		increment = increment && a.Increment
	}
	if len(addresses) == 0 {
		return
	}
	r.put("interfaces", interfaces)
	if increment {
		r.Query.Set("increment", "true")
	}
}
