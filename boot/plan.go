package boot

import (
	"strconv"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// PlanVersion is the format of Plan. luna-install refuses a plan with a higher version.
const PlanVersion = plan.Version

// The messages between a head and the installer. Package plan defines and describes the fields.
type (
	// Plan contains everything that luna-install needs to install a node.
	Plan plan.Of[PlanArtifact, PlanInterface, PlanBMC, inventory.Identity]
	// PlanArtifact is a file to fetch.
	PlanArtifact plan.Artifact
	// PlanInterface is a network interface of the installed system.
	PlanInterface plan.Interface
	// PlanBMC is the configuration of the BMC.
	PlanBMC plan.BMC
	// Report is a progress report of the installer.
	Report plan.ReportOf[inventory.BMCLogin]
)

// VLANArgument returns the argument of "ipmitool lan set CHANNEL vlan id", or "" if the VLAN stays.
func (p PlanBMC) VLANArgument() string {
	switch {
	case p.VLAN != nil && *p.VLAN != 0:
		return strconv.Itoa(*p.VLAN)
	case p.VLAN != nil || p.FormerVLAN != 0:
		return "off"
	}
	return ""
}

// Login returns the user and the password that the BMC gets.
func (p PlanBMC) Login() inventory.BMCLogin { return inventory.BMCLogin(plan.BMC(p).Login()) }

// Messages of StageBootRequest for nodes that send no further reports. They record the settings for the boot, because
// the settings may change later.
const (
	MessageLocalBoot = inventory.MessageLocalBoot
	MessageService   = nodestate.MessageService
)

// The stages of an installation in their order, with the names of Luna 1.2.
const (
	StageRequest    = plan.StageRequest
	StagePreScript  = plan.StagePreScript
	StageSetupBMC   = plan.StageSetupBMC // only if the plan has a BMC
	StagePartScript = plan.StagePartScript
	StageDownload   = plan.StageDownload
	StageUnpack     = plan.StageUnpack
	StageSetNet     = plan.StageSetNet
	StagePostScript = plan.StagePostScript
	StageSuccess    = plan.StageSuccess
)
