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

	"github.com/stmcginnis/gofish/common"
)

// This file reads and changes Redfish resources with the package common of gofish. The packages with the complete schemas
// are not used: see docs/dependencies.md.

// maxMembers limits the members and the pages of a collection.
const maxMembers = 64

// resource has the needed properties of all types of Redfish resources.
type resource struct {
	common.Entity
	link       string          // from which the resource was read
	headerETag string          // of the HTTP header
	ETag       string          `json:"@odata.etag"`
	Settings   common.Settings `json:"@Redfish.Settings"`
	Status     struct {
		State                common.State
		Health, HealthRollup common.Health
		Conditions           []logEntry
	}
	Links struct {
		Sessions           common.Link
		Chassis, ManagedBy common.Links

		ManagerProvidingService, ManagerInChassis common.Link
		ManagerForServers, ComputerSystems        common.Links
	}

	Systems, Chassis, UpdateService, Managers common.Link // of the service root

	// Of a computer system, a chassis or a manager.
	SystemType, PowerState                                               string
	Manufacturer, Model, SerialNumber, SKU, BiosVersion, FirmwareVersion string
	Boot                                                                 override
	LocationIndicatorActive                                              *bool
	IndicatorLED                                                         common.IndicatorLED
	EthernetInterfaces, NetworkAdapters                                  common.Link
	Actions                                                              struct {
		Reset resetAction `json:"#ComputerSystem.Reset"`
	}

	// For the selection of the computer system.
	UUID, ServiceEntryPointUUID, ManagerType, ChassisType string
	Bios                                                  common.Link

	// For the event log.
	LogServices, Entries common.Link
	LogEntryType         string

	// Of a network port.
	ActiveLinkTechnology, LinkNetworkTechnology, NetDevFuncType                     string
	Description, MACAddress, PermanentMACAddress, LinkStatus, EthernetInterfaceType string
	AssociatedNetworkAddresses                                                      []string
	Ethernet                                                                        struct {
		MACAddress, PermanentMACAddress string
		AssociatedMACAddresses          []string
	}

	Ports, NetworkPorts, NetworkDeviceFunctions common.Link // of a network card

	accountProperties

	Parameters []struct { // of the description of an action
		Name            string
		AllowableValues []string
	}
}

// isAt reports whether a link leads to the resource.
func (r *resource) isAt(link common.Link) bool {
	return path.Clean(link.String()) == path.Clean(r.link)
}

// SetETag receives the header from the library.
func (r *resource) SetETag(tag string) { r.headerETag = tag }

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

// libraryClient gives the requests of the library to a session. The library calls only the methods below.
type libraryClient struct {
	common.Client
	send func(request) (*http.Response, error)
}

func (c libraryClient) Get(link string) (*http.Response, error) {
	return c.send(request{method: http.MethodGet, link: link})
}

func (c libraryClient) PatchWithHeaders(link string, body any, header map[string]string) (*http.Response, error) {
	return c.send(request{method: http.MethodPatch, link: link, body: body, header: header})
}

func (c libraryClient) PostWithHeaders(link string, body any, header map[string]string) (*http.Response, error) {
	return c.send(request{method: http.MethodPost, link: link, body: body, header: header})
}

func (w *wire) library(ctx context.Context) common.Client {
	return libraryClient{send: func(r request) (*http.Response, error) {
		resp, err := w.do(ctx, r)
		if err != nil || r.method != http.MethodGet {
			return resp, err
		}
		// The library crashes if the body is null, so the body must be an object.
		content, _ := io.ReadAll(resp.Body) // from memory
		if text := strings.TrimSpace(string(content)); !strings.HasPrefix(text, "{") || !json.Valid(content) {
			return nil, fmt.Errorf("the answer of %s for %s %w", w.addr, printable(r.link), errNoJSON)
		}
		resp.Body = io.NopCloser(strings.NewReader(string(content)))
		return resp, nil
	}}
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
	r, err := common.GetObject[resource](w.library(ctx), link)
	if err == nil {
		r.link = link
	}
	return r, err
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
		page, err := common.GetCollection(w.library(ctx), link)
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
	r.SetClient(w.library(ctx))
	return r.withETags(r.etags(), func() error { return r.Patch(r.link, properties) })
}

// withETags sends a request with each ETag, until the BMC accepts the precondition. A request with a failed precondition has no effect.
func (r *resource) withETags(tags []string, send func() error) (err error) {
	for _, tag := range tags {
		r.Entity.SetETag(tag)
		err = send()
		f, ok := errors.AsType[*failure](err)
		if !ok || f.status != http.StatusPreconditionFailed && f.status != http.StatusPreconditionRequired && !f.says("PreconditionFailed", "PreconditionRequired") {
			break
		}
	}
	return err
}
