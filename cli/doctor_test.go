package cli

import (
	"net/http"

	"github.com/clustervision/luna/api"
)

// checkNetworks returns a foreign DHCP server if the network "bad" exists.
func (h *testHead) checkNetworks(*http.Request) (api.Checkup, error) {
	r := api.Checkup{Problems: []api.Finding{}, Unknown: []string{"MTU: the check needs two heads with addresses in the same network"}, Passed: []string{"HTTP between heads", "clocks"}}
	if _, ok := h.View().Network("bad"); ok {
		r.Problems = []api.Finding{{
			Rule: "dhcp", Nodes: []string{}, Problem: "a foreign DHCP server answers in network bad: 10.30.9.9", Cause: "the address of the server belongs to no head",
			Evidence: []string{"the server answered a test request of head h1"}, Remedies: []api.Remedy{{Command: "luna cluster listmacs", Effect: "find the server"}},
		}}
	}
	return r, nil
}
