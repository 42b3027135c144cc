package efi

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/plan/uefica"
)

// dbFile is the variable with the trusted certificates. Its vendor is EFI_IMAGE_SECURITY_DATABASE_GUID.
const dbFile = "db-d719b2cb-3d3a-4596-a3bc-dad00e67656f"

// Trust reports whether Secure Boot is on, and returns the names of the certificates that the firmware trusts. The results are
// empty if the variables cannot be read. workDir is for a mount point.
func Trust(workDir string) (secureBoot bool, names []string) {
	_ = withVariables(workDir, func(v efiVariables) error { // a machine with a BIOS has no variables
		secureBoot, names = v.trust()
		return nil
	})
	return secureBoot, names
}

func (v efiVariables) trust() (secureBoot bool, names []string) {
	if db, _ := os.ReadFile(filepath.Join(v.dir, dbFile)); len(db) > 4 {
		names = uefica.OfDatabase(db[4:])
	}
	_, state, _ := v.read("SecureBoot") // missing in firmware without Secure Boot
	return bytes.Equal(state, []byte{1}), names
}
