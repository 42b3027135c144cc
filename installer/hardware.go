package installer

import (
	"path/filepath"

	"github.com/clustervision/luna/installer/efi"
	"github.com/clustervision/luna/installer/hardware"
	"github.com/clustervision/luna/installer/host"
	"github.com/clustervision/luna/plan"
)

// readHardware returns the hardware for a report. A simulation does not mount the variables of the firmware.
func readHardware(e Environment) plan.Hardware {
	h := hardware.Read("/")
	if e != Simulation {
		h.SecureBoot, h.UEFICAs = efi.Trust(filepath.Join(host.WorkDir, "hardware"))
	}
	return h
}
