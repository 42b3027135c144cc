package main

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/boot"
)

// Heads find the features in the file of the program. The test does not use the constant, so only run can keep it in the file.
func TestFeaturesAreInTheFile(t *testing.T) {
	out, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	stdout := os.Stdout
	os.Stdout = out
	code := run([]string{"--features"}, t.Output())
	os.Stdout = stdout
	line, _ := os.ReadFile(out.Name())
	program, _ := os.ReadFile("/proc/self/exe")
	_, printed, _ := strings.Cut(string(line), ":")
	if found := boot.InstallerFeatures(program); code != 0 || !bytes.Contains(program, line) || !slices.Equal(found, strings.Fields(printed)) {
		t.Errorf("exit status %d, output %q, features in the file %q", code, line, found)
	}
}
