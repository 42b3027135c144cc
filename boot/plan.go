package boot

import (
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
