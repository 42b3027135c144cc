package bmc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/schemas"
)

// This file reads and changes Redfish resources. gofish parses their links and collections: see DESIGN.md.

// maxMembers limits the members and the pages of a collection.
const maxMembers = 64

// resource has the needed properties of all types of Redfish resources.
type resource struct {
	link       string // from which the resource was read
	headerETag string // of the HTTP header
	ETag       string `json:"@odata.etag"`
	ID         string `json:"Id"`
	Name       string
	Settings   struct{ SettingsObject schemas.Link } `json:"@Redfish.Settings"`
	Status     struct {
		State                schemas.State
		Health, HealthRollup schemas.Health
		Conditions           []logEntry
	}
	Links struct {
		Sessions           schemas.Link
		Chassis, ManagedBy schemas.Links

		ManagerProvidingService, ManagerInChassis schemas.Link
		ManagerForServers, ComputerSystems        schemas.Links
	}

	Systems, Chassis, UpdateService, Managers schemas.Link // of the service root

	// Of a computer system, a chassis or a manager.
	SystemType, PowerState                                               string
	Manufacturer, Model, SerialNumber, SKU, BiosVersion, FirmwareVersion string
	Boot                                                                 override
	LocationIndicatorActive                                              *bool
	IndicatorLED                                                         schemas.IndicatorLED
	EthernetInterfaces, NetworkAdapters                                  schemas.Link
	Actions                                                              struct {
		Reset resetAction `json:"#ComputerSystem.Reset"`
	}

	// For the selection of the computer system.
	UUID, ServiceEntryPointUUID, ManagerType, ChassisType string
	Bios                                                  schemas.Link

	// For the event log.
	LogServices, Entries schemas.Link
	LogEntryType         string

	// Of a network port.
	ActiveLinkTechnology, LinkNetworkTechnology, NetDevFuncType                     string
	Description, MACAddress, PermanentMACAddress, LinkStatus, EthernetInterfaceType string
	AssociatedNetworkAddresses                                                      []string
	Ethernet                                                                        struct {
		MACAddress, PermanentMACAddress string
		AssociatedMACAddresses          []string
	}

	Ports, NetworkPorts, NetworkDeviceFunctions schemas.Link // of a network card

	accountProperties

	Parameters []struct { // of the description of an action
		Name            string
		AllowableValues []string
	}
}

// isAt reports whether a link leads to the resource.
func (r *resource) isAt(link schemas.Link) bool {
	return path.Clean(link.String()) == path.Clean(r.link)
}

// etags returns the values for If-Match in the order of the attempts. "" stands for a request without the header. BMCs
// refuse their own ETags in many ways: a web server has added -gzip, a weak ETag must be strong, or must have no quotes.
func (r *resource) etags() []string {
	var all []string
	add := func(tag string) {
		if tag != "" && !slices.Contains(all, tag) {
			all = append(all, tag)
		}
	}
	for _, tag := range []string{r.headerETag, r.ETag} {
		plain := strings.Replace(tag, "-gzip", "", 1)
		strong := strings.TrimPrefix(plain, "W/")
		for _, form := range []string{tag, plain, strong, strings.Trim(strong, `"`)} {
			add(form)
		}
	}
	if len(all) == 0 {
		return []string{"", "*"}
	}
	return append(all, "*", "")
}

// libraryClient gives the requests of the library to a session. For a collection, the library calls only Get.
type libraryClient struct {
	schemas.Client
	get func(link string) (*http.Response, error)
}

func (c libraryClient) Get(link string) (*http.Response, error) { return c.get(link) }

func (w *wire) library(ctx context.Context) schemas.Client {
	return libraryClient{get: func(link string) (*http.Response, error) { return w.getObject(ctx, link) }}
}

// getObject reads a link, and refuses an answer that is not a JSON object, such as null.
func (w *wire) getObject(ctx context.Context, link string) (*http.Response, error) {
	resp, err := w.do(ctx, request{method: http.MethodGet, link: link})
	if err != nil {
		return nil, err
	}
	content, _ := io.ReadAll(resp.Body) // from memory
	if text := strings.TrimSpace(string(content)); !strings.HasPrefix(text, "{") || !json.Valid(content) {
		return nil, fmt.Errorf("the answer of %s for %s %w", w.addr, printable(link), errNoJSON)
	}
	resp.Body = io.NopCloser(strings.NewReader(string(content)))
	return resp, nil
}

var errNoJSON = errors.New("is not a JSON object")

// UnmarshalJSON leaves out the properties with a wrong type, because a mistake in one property must not prevent all operations.
func (r *resource) UnmarshalJSON(data []byte) error {
	type plain resource
	err := json.Unmarshal(data, (*plain)(r))
	if errors.As(err, new(*json.UnmarshalTypeError)) {
		return nil
	}
	return err
}

// get reads a resource.
func (w *wire) get(ctx context.Context, link string) (*resource, error) {
	resp, err := w.getObject(ctx, link)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	r := &resource{link: link, headerETag: resp.Header.Get("ETag")}
	if err := json.NewDecoder(resp.Body).Decode(r); err != nil {
		return nil, err
	}
	return r, nil
}

// decode reads a JSON object into value, and returns the header of the answer. Properties with a wrong type are left out.
func (w *wire) decode(ctx context.Context, r request, value any) (http.Header, error) {
	resp, err := w.do(ctx, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	decoder := json.NewDecoder(resp.Body)
	decoder.UseNumber()
	err = decoder.Decode(value)
	if err != nil && !errors.As(err, new(*json.UnmarshalTypeError)) {
		return nil, fmt.Errorf("the answer of %s for %s %w", w.addr, printable(r.link), errNoJSON)
	}
	return resp.Header, nil
}

// memberLinks reads the links of a collection.
func (w *wire) memberLinks(ctx context.Context, link string) (all []string, _ error) {
	for pages := 0; link != ""; pages++ {
		page, err := schemas.GetCollection(w.library(ctx), link)
		if err != nil {
			return nil, err
		}
		all = append(all, page.ItemLinks...)
		if pages == maxMembers || len(all) > maxMembers {
			return nil, fmt.Errorf("the collection %s of %s has more than %d members or pages", printable(link), w.addr, maxMembers)
		}
		link = page.MembersNextLink
	}
	return all, nil
}

// members reads the resources of a collection.
func (w *wire) members(ctx context.Context, link string) (all []*resource, _ error) {
	links, err := w.memberLinks(ctx, link)
	if err != nil {
		return nil, err
	}
	for _, member := range links {
		r, err := w.get(ctx, member)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// patch changes properties of a resource.
func (w *wire) patch(ctx context.Context, r *resource, properties any) error {
	return w.withETags(ctx, r.etags(), request{method: http.MethodPatch, link: r.link, body: properties})
}

// withETags sends a request with each ETag, until the BMC accepts the precondition. A request with a failed precondition has no effect.
func (w *wire) withETags(ctx context.Context, tags []string, r request) (err error) {
	for _, tag := range tags {
		r.header = nil
		if tag != "" {
			r.header = map[string]string{"If-Match": tag}
		}
		_, err = w.do(ctx, r) // the body is in memory
		f, ok := errors.AsType[*failure](err)
		if !ok || f.status != http.StatusPreconditionFailed && f.status != http.StatusPreconditionRequired && !f.says("PreconditionFailed", "PreconditionRequired") {
			break
		}
	}
	return err
}
