package installer

import (
	"path/filepath"

	"github.com/clustervision/luna/installer/internal/efi"
	"github.com/clustervision/luna/installer/internal/hardware"
	"github.com/clustervision/luna/installer/internal/host"
	"github.com/clustervision/luna/internal/install/plan"
)

// readHardware returns the hardware for a report. A simulation does not mount the variables of the firmware.
func readHardware(e Environment) plan.Hardware {
	h := hardware.Read("/")
	if e != Simulation {
		h.SecureBoot, h.UEFICAs = efi.Trust(filepath.Join(host.WorkDir, "hardware"))
	}
	return h
}
