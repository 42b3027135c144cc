package bmc_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

func done(t *testing.T, to bmc.Target, op bmc.Op) bmc.Result {
	t.Helper()
	result, err := bmc.Do(t.Context(), to, op)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestOnlyEthernetPorts(t *testing.T) {
	t.Parallel()
	_, to := redfishBMC(t, tree{
		"Systems/1/EthernetInterfaces":           `{"Members":[<missing>,<eth>,<disguised>]}`,
		"Chassis/1/NetworkAdapters/slot-1/Ports": `{"Members":[<active>,<link>,<function>]}`,

		"eth":       `{"Id":"eth","MACAddress":"02:00:00:00:00:01"}`,
		"disguised": `{"MACAddress":"02:00:00:00:00:02"}`,
		"function":  `{"NetDevFuncType":"InfiniBand","Ethernet":{"MACAddress":"02:00:00:00:00:02"}}`,
		"active":    `{"ActiveLinkTechnology":"InfiniBand","AssociatedNetworkAddresses":["02:00:00:00:00:03"]}`,
		"link":      `{"LinkNetworkTechnology":"FibreChannel","AssociatedNetworkAddresses":["02:00:00:00:00:04"]}`,
	}.config())
	if got := done(t, to, bmc.ListPorts).Facts.Ports; len(got) != 1 || got[0].ID != "eth" {
		t.Errorf("got %v", got)
	}
}

// TestScatteredFacts: the system names no manager, and its chassis is the board of the BMC.
func TestScatteredFacts(t *testing.T) {
	t.Parallel()
	c := tree{
		"":          `{"Systems":<Systems>,"Chassis":<Chassis>,"Managers":<Managers>,"UpdateService":<U>}`,
		"Systems/1": `{"Links":{"Chassis":[<board>]}}`,
		"Managers":  `{"Members":[<Managers/1>,<bmc>]}`,
		"bmc":       `{"Id":"BMC","Links":{"ManagerForServers":[<Systems/1>]}}`,
		"Chassis":   `{"Members":[<board>,<gpus>,<rack>,<tray>]}`,
		"board":     `{"ChassisType":"Component","SerialNumber":"board","Links":{"ComputerSystems":[<Systems/1>]}}`,
		"gpus":      "503",
		"rack":      `{"ChassisType":"Shelf","SerialNumber":"rack"}`,
		"tray":      `{"ChassisType":"Shelf","SerialNumber":"tray","Links":{"ComputerSystems":[<Systems/1>]}}`,

		"U/FirmwareInventory/BMC": `{"Version":"1.6"}`,
	}.config()
	_, to := redfishBMC(t, c)
	if got := done(t, to, bmc.Inspect).Facts; got.Serial != "tray" || got.Firmware != "1.6" {
		t.Errorf("got %+v", got)
	}
}

func TestBIOSSettings(t *testing.T) {
	t.Parallel()
	_, to := redfishBMC(t, tree{"Systems/1/Bios": `{"Attributes":{"SMT":"On\u001b","Size":17179869184,"Bypass":true,"Unset":null,
		"NUMA":{"current_value":"4"},"SHA256SetupPassword":"x","ChapSecret":"x","Uri":"http://a:b@head/boot"}}`}.config())
	want := map[string]string{"SMT": "On", "Size": "17179869184", "Bypass": "true", "NUMA": "4", "Uri": "http://********@head/boot"}
	if diff := cmp.Diff(want, done(t, to, bmc.ReadBIOS).Reading.BIOS); diff != "" {
		t.Error(diff)
	}
}

// longLog is a log with the entries 1 to 3000.
type longLog struct {
	pageSize, maxRequests                            int
	newestFirst, refusesSkip, ignoresSkip, onlyLinks bool
}

func (l longLog) serve(w http.ResponseWriter, r *http.Request) {
	const total = 3000
	query := r.URL.Query()
	start, _ := strconv.Atoi(query.Get("from"))
	if query.Has("$skip") && l.refusesSkip {
		w.WriteHeader(http.StatusNotImplemented)
		return
	} else if query.Has("$skip") && !l.ignoresSkip {
		start, _ = strconv.Atoi(query.Get("$skip"))
	}
	var members []any
	for i := start; i < min(total, start+l.pageSize); i++ {
		id := strconv.Itoa(i + 1)
		if l.newestFirst {
			id = strconv.Itoa(total - i)
		}
		entry := map[string]string{"@odata.id": "/entry/" + id}
		if !l.onlyLinks {
			entry["Id"], entry["Message"] = id, strings.Repeat("x", 400)
		}
		members = append(members, entry)
	}
	page := map[string]any{"Members": members, "Members@odata.count": total}
	if start+l.pageSize < total {
		page["Members@odata.nextLink"] = fmt.Sprintf("%s?from=%d", r.URL.Path, start+l.pageSize)
	}
	_ = json.NewEncoder(w).Encode(page)
}

func TestLongLogs(t *testing.T) {
	t.Parallel()
	for _, l := range []longLog{
		{pageSize: 50, maxRequests: 3},
		{pageSize: 50, maxRequests: 2, newestFirst: true},
		{pageSize: 40, maxRequests: 76, refusesSkip: true},
		{pageSize: 40, maxRequests: 76, ignoresSkip: true},
		{pageSize: 50, maxRequests: 3, onlyLinks: true},
		{pageSize: 3000, maxRequests: 1},
	} {
		var requests atomic.Int32
		_, to := redfishBMC(t, redfishsim.Config{Intercept: func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
			id, isEntry := strings.CutPrefix(r.URL.Path, "/entry/")
			if isEntry {
				fmt.Fprintf(w, `{"Id":%q}`, id)
			} else if r.URL.Path == redfishsim.Entries {
				requests.Add(1)
				l.serve(w, r)
			}
			return isEntry || r.URL.Path == redfishsim.Entries
		}})
		got := done(t, to, bmc.ReadLog).Reading.Events
		if len(got) != 20 || got[0].ID != "2981" || got[19].ID != "3000" || int(requests.Load()) > l.maxRequests {
			t.Errorf("%+v: %d requests for %v", l, requests.Load(), got)
		}
	}
}

func TestEventOfCriticalHealth(t *testing.T) {
	t.Parallel()
	critical := func(fields string) string { return `{"Members":[{"Severity":"Critical",` + fields + `}]}` }
	base := tree{
		"Systems":    `{"Members":[<Systems/1>,<Systems/2>]}`,
		"Chassis/1":  `{"Status":{"Health":"Critical"}}`,
		"Managers/1": `{"LogServices":<logs>}`,
		"logs":       `{"Members":[<Audit>,<Log1>,<FaultList>]}`,
		"Audit":      `{"Entries":<logins>}`,
		"logins":     critical(`"Message":"login"`),
		"Log1":       `{"LogEntryType":"SEL","Entries":<events>}`,
		"events": `{"Members":[{"Id":"10","Severity":"Critical","Message":"newest","Created":"1970-01-01T00:01:00Z"},
			{"Id":"11","Severity":"Critical","Resolved":true},{"Id":"12","Severity":"OK"},
			{"Id":"13","Severity":"Critical","Links":{"OriginOfCondition":<Chassis/2/Sensors/1>}},
			{"Id":"9","Severity":"Critical","Created":"2024-01-01T00:00:00Z"}]}`,
	}
	for want, changes := range map[string]tree{
		"newest":           nil,
		"fault":            {"FaultList": `{"Entries":<faults>}`, "faults": critical(`"Message":"fault"`)},
		"condition":        {"Chassis/1": `{"Status":{"Health":"Critical","Conditions":[{"Severity":"Critical","Message":"condition"}]}}`},
		"Fan: Assert 0x01": {"events": critical(`"Message":"0x01","SensorType":"Fan","EntryCode":"Assert"`)},
		"Event_Type : Hot": {"events": critical(`"Message":"Record_ID : 7, Event_Type : Hot, "`)},
	} {
		_, to := redfishBMC(t, base.with(changes).config())
		to.Redfish.System = "1"
		if got := done(t, to, bmc.ReadHealth).Reading; got.Health != "Critical" || len(got.Events) != 1 || got.Events[0].Message != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

// TestSEL compares the log of a BMC without Redfish with the output of ipmitool.
func TestSEL(t *testing.T) {
	t.Parallel()
	s := bmcsim.Start(t, loopback, user, password)
	web, to := redfishBMC(t, redfishsim.Config{})
	web.Stop()
	to.Addr, to.Redfish.Last = s.Addr(), bmc.IPMI
	if got := done(t, to, bmc.ReadLog).Reading.Events; len(got) > 0 {
		t.Errorf("the empty log has %v", got)
	}
	compare := func(count int) {
		t.Helper()
		lines := strings.Split(ipmitool(t, s, "sel", "list"), "\n")
		got := done(t, to, bmc.ReadLog).Reading.Events
		if len(got) != count {
			t.Fatalf("got %v, want %d events", got, count)
		}
		for i, line := range lines[len(lines)-count:] {
			want := regexp.MustCompile(` *\| *`).Split(strings.TrimSpace(line), -1)
			if e := got[i]; e.ID != want[0] || e.Severity != "Critical" || !strings.HasPrefix(e.Message, want[3]+": "+want[4]) {
				t.Errorf("got %v, and ipmitool prints %s", e, line)
			}
		}
	}
	for n := 1; n <= 23; n++ { // Add SEL Entry: an uncorrectable error of the memory sensor n
		ipmitool(t, s, strings.Fields(fmt.Sprintf("raw 0x0a 0x44 0 0 2 0 0 0 0 0x20 0 4 0x0c %d 0x6f 1 0xff 0xff", n))...)
		if n == 2 {
			compare(2)
		}
	}
	compare(20)
	ipmitool(t, s, "sel", "delete", "10")
	compare(20)
}
