package api

import (
	"context"

	"github.com/clustervision/luna/inventory"
)

// DoSetup is the operation of a [PowerRequest] that gives BMCs the login of their bmcsetup. The operation has its own
// route, for administrators.
const DoSetup = "setup"

// BMCSetupOptions are the arguments of [DoSetup].
type BMCSetupOptions struct {
	Rotate         bool `json:"rotate,omitempty" doc:"give each BMC a new password"`
	DisableFactory bool `json:"disable_factory,omitempty" doc:"disable the factory user after the proof of the new login"`
}

// BMCSetupReport is the result of a successful setup of a BMC.
type BMCSetupReport struct {
	User      string   `json:"user" doc:"user of the bmcsetup"`
	Protocols []string `json:"protocols" doc:"protocols over which the BMC has accepted the login: IPMI, Redfish"`
	Changed   bool     `json:"changed" doc:"the setup has written a password"`
	Forced    bool     `json:"forced,omitempty" doc:"the BMC has demanded a new password"`
	Disabled  string   `json:"disabled,omitempty" doc:"factory user that is disabled now"`
	Unchecked bool     `json:"unchecked,omitempty" doc:"the BMC shows the factory user as disabled, but this setup has not confirmed it with a login"`
	Kept      string   `json:"kept,omitempty" doc:"factory user that was not disabled, because it is the user of the bmcsetup"`
	Former    string   `json:"former,omitempty" doc:"earlier user of Luna, which stays enabled"`
}

func (s *server) bmcSetup() {
	job(s, RoleAdmin, "/v1/nodes/{name}/bmc/setup", "Give BMCs the login of their bmcsetup, or new passwords", func(ctx context.Context, _ inventory.Asker, nodes string, r PowerRequest, progress func(JobEvent)) error {
		r.Do, r.Interface = DoSetup, ""
		return backend(ctx).Power(ctx, nodes, r, true, progress)
	})
}
