package plan

import "github.com/clustervision/luna/plan/problem"

// Report is a progress report of the installer. A node sends it to any live head at the start of each stage,
// and every few seconds during the download.
type Report struct {
	Stage   string  `json:"stage"`             // "install.download", ..., as in Luna 1.2
	Percent float64 `json:"percent,omitempty"` // 0..100 of the download
	Version string  `json:"version,omitempty"` // image version that is being installed
	Failed  bool    `json:"failed,omitempty"`  // the stage has failed
	Message string  `json:"message,omitempty"` // last lines of output of the failed stage
	// Problems lists the faults that did not stop the installation, for example failed commands of scripts or a BMC
	// that could not be configured.
	Problems []string `json:"problems,omitempty"`
	// Topics has the kind and the subject for each entry of Problems.
	Topics []problem.Topic `json:"topics,omitempty"`
	// BMC is the login that the installation has written into the BMC. Later reports repeat the login, because a
	// report can be lost. Nil: the BMC was not configured.
	BMC *BMCLogin `json:"bmc,omitempty"`
	// BMCVLAN is the VLAN ID that the BMC has from Luna, or 0 for none. Later reports repeat it. Nil: no news.
	BMCVLAN *int `json:"bmc_vlan,omitempty"`
	// Hardware is only in the reports of a success, of a failure and of a changed CPU.
	Hardware *Hardware `json:"hardware,omitempty"`
	// Disks is only in the report of a success with a disk layout, and of StageFound.
	Disks *DisksReport `json:"disks,omitempty"`

	// Run is a random name of a run of the installer, and Number counts the reports of the run from 1. Heads may
	// store reports late and in a different order, so the two fields show which report is the newest. Reports that a
	// head makes itself have no Run.
	Run    string `json:"run,omitempty"`
	Number int    `json:"number,omitempty"`

	// FinishedBoots and CompleteInitrd are set by the head that receives the report: see inventory.Status.
	FinishedBoots  uint64 `json:"-"`
	CompleteInitrd string `json:"-"`
}

// The stages of an installation in their order. Most have the names of Luna 1.2.
const (
	StageRequest    = "install.request"
	StagePreScript  = "install.prescript"
	StageSetupBMC   = "install.setupbmc"   // only if the plan has a BMC
	StageCheckDisks = "install.checkdisks" // only if the plan has a disk layout, or as a refusal of the machine
	StageFound      = "install.found"      // the disks have a finished installation, so the machine restarts without the following stages
	StagePartScript = "install.partscript"
	StageDownload   = "install.download"
	StageUnpack     = "install.unpack"
	StageSetNet     = "install.setnet"
	StagePostScript = "install.postscript"
	StageHandOver   = "install.handover" // only after a failure: the installed system cannot start
	StageSuccess    = "install.success"
)
