package bmc_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// tree replaces resources of the simulator, by their paths below the service root. A value is an HTTP status, or JSON in which
// <path> is a link.
type tree map[string]string

var shortLink = regexp.MustCompile(`<([^>]*)>`)

func (all tree) with(changes tree) tree {
	changed := maps.Clone(all)
	maps.Copy(changed, changes)
	return changed
}

func (all tree) config() redfishsim.Config {
	return redfishsim.Config{Intercept: func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		body, ok := all[strings.TrimPrefix(r.URL.Path, redfishsim.Root+"/")]
		if status, err := strconv.Atoi(body); err == nil {
			w.Header().Set("Retry-After", "30")
			w.WriteHeader(status)
		} else if ok {
			fmt.Fprint(w, shortLink.ReplaceAllString(body, `{"@odata.id":"/redfish/v1/$1"}`))
		}
		return ok
	}}
}

const blade = `{"PowerState":"On","Bios":<Bios>,"Actions":{"#ComputerSystem.Reset":{"target":"/other"}}}`

func TestSelectSystem(t *testing.T) {
	t.Parallel()
	const advice = "select one of 1, 2 with `luna node set NODE bmc_system=ID`"
	gpus := tree{
		"":           `{"UUID":"a","Systems":<Systems>}`,
		"Systems":    `{"Members":[<Systems/2>,<Systems/1>]}`,
		"Systems/2":  "503",
		"Managers/1": `{"ManagerType":"BMC","ServiceEntryPointUUID":"a","Links":{"ManagerInChassis":<Chassis/1>}}`,
		"Chassis/1":  `{"ChassisType":"Other","Links":{"ComputerSystems":[<Systems/1>]}}`,
	}
	shared := tree{"Managers/1": `{"ManagerType":"BMC","ServiceEntryPointUUID":"a","Links":{"ManagerForServers":[<Systems/1>,<Systems/2>]}}`}
	for name, tt := range map[string]struct {
		changes  tree
		id, want string
	}{
		"BMC in the chassis of the host": {},
		"BMC names the host": {changes: tree{
			"":           `{"Systems":<Systems>,"Links":{"ManagerProvidingService":<Managers/1/>}}`,
			"Managers/1": `{"ManagerType":"BMC","Links":{"ManagerForServers":[<Systems/1>]}}`,
		}},
		"two blades":                    {changes: tree{"Systems/2": blade}, want: advice},
		"unreadable blade":              {changes: shared, want: advice},
		"empty blade":                   {changes: shared.with(tree{"Systems/2": "{}"}), want: advice},
		"service of an enclosure":       {changes: tree{"Systems/2": "404", "": `{"UUID":"b","Systems":<Systems>}`}, want: advice},
		"blade with its own BMC":        {changes: tree{"Systems/2": "404", "Chassis/1": `{"ChassisType":"Blade","Links":{"ComputerSystems":[<Systems/1>]}}`}, want: advice},
		"ID beside an unreadable blade": {changes: shared, id: "1"},
		"wrong ID":                      {id: "3", want: advice},
		"wrong ID of the only system":   {changes: tree{"Systems": `{"Members":[<Systems/1>]}`}, id: "2", want: "select one of 1 with"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, to := redfishBMC(t, gpus.with(tt.changes).config())
			to.Redfish.System = tt.id
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err := bmc.Do(ctx, to, bmc.On)
			if tt.want != "" {
				wantError(t, err, tt.want)
			} else if err != nil {
				t.Error(err)
			}
			if s.State().On != (tt.want == "") {
				t.Errorf("the machine got %v", s.State().Resets)
			}
		})
	}
}

func TestSystemExcludesIPMI(t *testing.T) {
	t.Parallel()
	ipmi := bmcsim.Start(t, loopback, user, password)
	s, to := redfishBMC(t, redfishsim.Config{})
	to.Addr, to.Redfish.System, to.Redfish.Last = ipmi.Addr(), "1", bmc.IPMI
	if _, err := bmc.Do(t.Context(), to, bmc.On); err != nil || !s.State().On || ipmi.Power() {
		t.Errorf("IPMI got %v, and Redfish %v: %v", ipmi.Calls(), s.State().Resets, err)
	}
	s.Stop()
	_, err := bmc.Do(t.Context(), to, bmc.Status)
	wantError(t, err, "refuses connections")
}
