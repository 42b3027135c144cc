package main

import (
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/cli"
)

// TestEndlessInput verifies that an endless file is refused, and that the message names the limit.
func TestEndlessInput(t *testing.T) {
	zeros, err := os.Open("/dev/zero")
	if err != nil {
		t.Fatal(err)
	}
	defer zeros.Close()
	for _, args := range []string{
		"agent --check --config /dev/zero",
		"--server https://127.0.0.1:1 --credential /dev/zero node list",
		"--server unix://" + t.TempDir() + "/none join 127.0.0.1 --token -",
	} {
		var out strings.Builder
		root := program("luna")
		root.SetIn(zeros)
		root.SetErr(&out)
		if code := cli.Run(t.Context(), root, strings.Fields(args)); code == 0 || !strings.Contains(out.String(), "longer than 1 MB") {
			t.Errorf("luna %s: exit code %d: %s", args, code, &out)
		}
	}
}
