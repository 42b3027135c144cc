package api

import (
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Types of an Event.
const (
	EventDHCP    = "dhcp"    // a head has received a DHCP request of a firmware or of iPXE
	EventForeign = "foreign" // a machine has accepted the offer of a foreign DHCP server
	EventFile    = "file"    // a machine reads a file from a head, by TFTP or HTTP
	EventReport  = "report"  // a stage of a boot has begun or failed
	EventUp      = "up"      // the operating system of a node answers pings
	EventDown    = "down"    // a node no longer answers pings
	EventChange  = "change"  // an administrator has changed the inventory
)

// Event is an observation of a head. GET /v1/events returns an event per line.
//
// A head counts equal events within 30 seconds as one event. The event of a file begins with the transfer. While the
// transfer runs, Sent increases and Last is missing.
type Event struct {
	Time     time.Time     `json:"time" doc:"start of the event"`
	Last     time.Time     `json:"last,omitzero" doc:"file: end of the transfer, missing while the transfer runs; other types: time of the last of several equal events"`
	Count    int           `json:"count,omitempty" doc:"number of equal events, if more than one"`
	Type     string        `json:"type" enum:"dhcp,foreign,file,report,up,down,change" doc:"dhcp: DHCP request of a machine; foreign: the machine accepted the offer of a foreign DHCP server; file: the machine reads a file from a head; report: a stage of a boot began or failed; up, down: the operating system answers pings, or no longer; change: an administrator changed the inventory"`
	Head     string        `json:"head" doc:"name of the head with the observation"`
	Node     string        `json:"node,omitempty" doc:"name of the node; empty for an unknown machine"`
	MAC      inventory.MAC `json:"mac,omitempty" doc:"MAC address of the machine, if known"`
	Network  string        `json:"network,omitempty" doc:"network of the machine"`
	Address  netip.Addr    `json:"address,omitzero" doc:"dhcp: address in the answer, or empty if the head did not answer; file: address of the machine"`
	Server   netip.Addr    `json:"server,omitzero" doc:"foreign: address of the DHCP server"`
	Accepted bool          `json:"accepted,omitempty" doc:"dhcp: the machine has accepted the address"`
	Firmware string        `json:"firmware,omitempty" doc:"dhcp: firmware of the machine, for example PXE, x86-64 with UEFI (7); empty for an operating system"`
	File     string        `json:"file,omitempty" doc:"dhcp: boot file in the answer; file: path of the file. TICKET replaces the boot ticket"`
	Sent     int64         `json:"sent,omitempty" doc:"file: sent bytes"`
	Size     int64         `json:"size,omitempty" doc:"file: size in bytes"`
	Stage    string        `json:"stage,omitempty" doc:"report: stage of the boot, for example install.download"`
	Failed   bool          `json:"failed,omitempty" doc:"report: the stage failed; file: the machine has not read the whole file; dhcp: the head refused the request"`
	Message  string        `json:"message,omitempty" doc:"reason in one line"`
	Change   uint64        `json:"change,omitempty" doc:"change: number of the change in luna log"`
}

// Finding explains a problem of one or more nodes or machines.
type Finding struct {
	Rule     string          `json:"rule" doc:"name of the rule that found the cause"`
	Code     string          `json:"code,omitempty" doc:"kind of the problem, which is the same in the status, luna doctor and luna why. A code never changes"`
	Nodes    []string        `json:"nodes" doc:"nodes with the problem; with a selection, only selected nodes"`
	Others   []string        `json:"others" doc:"nodes with the same problem outside of the selection"`
	Machines []inventory.MAC `json:"machines,omitempty" doc:"unknown machines with the problem"`
	State    string          `json:"state" doc:"state of the nodes; no leader, cluster or unknown for a problem of heads or unknown machines"`
	Problem  string          `json:"problem" doc:"heading that names the cause in a few words"`
	Cause    string          `json:"cause" doc:"the probable cause in one sentence"`
	Since    time.Time       `json:"since,omitzero" doc:"start of the problem"`
	Evidence []string        `json:"evidence" doc:"observations, one text for each, beginning with the symptom"`
	Output   []string        `json:"output,omitempty" doc:"last lines of the failed script or of the console. The lines may contain passwords, so readers do not receive the field"`
	Change   *RelatedChange  `json:"change,omitempty" doc:"the first element of changes"`
	Changes  []RelatedChange `json:"changes,omitempty" doc:"all changes that have reached the first node and can be the cause, the newest first"`
	Remedies []Remedy        `json:"remedies" doc:"commands to type, the best first"`
	Note     bool            `json:"note,omitempty" doc:"the finding is a hint and no problem; only with notes=true"`
}

// RelatedChange is a change that may have caused a problem.
type RelatedChange struct {
	ID      uint64    `json:"id" doc:"number of the change in luna log"`
	Time    time.Time `json:"time"`
	By      string    `json:"by" doc:"name of the administrator"`
	Objects []string  `json:"objects" doc:"changed objects on which the nodes depend"`
	Fields  []string  `json:"fields" doc:"changed fields of the objects"`
}

// Remedy is a command against a problem.
type Remedy struct {
	Command string `json:"command"`
	Effect  string `json:"effect" doc:"the effect of the command in a few words"`
}

// variable matches the parts of a message that may differ between nodes with the same problem: MAC addresses and UUIDs, long words
// such as serial numbers, and numbers.
var variable = regexp.MustCompile(`[[:xdigit:]]+([:-][[:xdigit:]]+){4,}|[[:alnum:]]{8,}|[0-9]+(\.[0-9]+)*`)

// Pattern returns a text that is the same for the messages of nodes with the same problem.
func Pattern(message string) string {
	return variable.ReplaceAllStringFunc(message, func(word string) string {
		if strings.ContainsAny(word, "0123456789") {
			return "0"
		}
		return word
	})
}
