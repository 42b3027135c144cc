package initrd

import (
	"fmt"
	"os"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/sandbox"
)

// requiredFiles are the files without which a node cannot start the installer in the complete initrd.
var requiredFiles = []string{"/init", "/etc/initrd-release"}

// checkInitrd unpacks an initrd as a node does, and verifies that it has the required files. scratch is
// the name of a new directory, which the caller removes.
func checkInitrd(path, scratch string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return err
	}
	if err := artifact.UnpackInitrd(in, scratch); err != nil {
		return fmt.Errorf("unpack the new initrd: %w", err)
	}
	for _, file := range requiredFiles {
		if _, ok := sandbox.FileIn(scratch, file); !ok {
			return fmt.Errorf("dracut has built an initrd without %s, so nodes could not start the installer: check the dracut modules of the osimage", file)
		}
	}
	return nil
}
