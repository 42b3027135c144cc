package api

import (
	"context"
	"time"
)

// TestRequest selects the version for a test.
type TestRequest struct {
	Version string `json:"version,omitempty" doc:"ID of the version; by default the newest version that is not rolled back"`
	TestOptions
}

// TestOptions describe the virtual node and its checks.
type TestOptions struct {
	Group       string        `json:"group,omitempty" doc:"group whose settings the machine gets; by default each different group of the osimage"`
	Node        string        `json:"node,omitempty" doc:"node whose settings the machine gets"`
	Checks      []string      `json:"checks,omitempty" doc:"shell commands that must succeed on the machine"`
	AllowFailed []string      `json:"allow_failed,omitempty" doc:"patterns of units whose failure is only a warning"`
	Firmware    string        `json:"firmware,omitempty" enum:"bios,uefi,uefi-insecure" doc:"uefi-insecure leaves Secure Boot off; by default what the group needs"`
	MemoryMiB   int           `json:"memory,omitempty" doc:"memory of the machine in MiB; by default what the version needs"`
	Port        int           `json:"port,omitempty" doc:"port of sshd; 22 if 0"`
	Timeout     time.Duration `json:"timeout,omitempty" doc:"timeout for each step, in nanoseconds"`
}

// The values of TestOptions.Firmware.
const (
	FirmwareBIOS     = "bios"
	FirmwareUEFI     = "uefi"
	FirmwareInsecure = "uefi-insecure"
)

// TestReport is the result of a test.
type TestReport struct {
	OSImage  string        `json:"osimage"`
	Version  string        `json:"version"`
	Head     string        `json:"head"`
	Passed   bool          `json:"passed"`
	Machines []TestMachine `json:"machines" doc:"the test ends after the first machine that fails"`
}

// TestMachine is the result of one virtual node.
type TestMachine struct {
	Groups      []string    `json:"groups" doc:"groups with the tested settings; the machine is in the first one"`
	Node        string      `json:"node" doc:"node that the machine imitates"`
	Description string      `json:"description" doc:"root, firmware, memory, and KVM or emulation"`
	Seconds     float64     `json:"seconds"`
	Checks      []TestCheck `json:"checks"`
	Unproven    []string    `json:"unproven" doc:"what the virtual machine cannot prove"`
	Log         string      `json:"log" doc:"path of the console log on the head"`
}

// TestCheck is the result of one check.
type TestCheck struct {
	Name     string   `json:"name"`
	Result   string   `json:"result" enum:"ok,warning,failed"`
	Detail   string   `json:"detail" doc:"the observed value, or the cause of a failure"`
	Rule     string   `json:"rule,omitempty" doc:"rule of luna why that has found the cause"`
	Output   []string `json:"output,omitempty" doc:"lines of the console or of a command, which may contain secrets"`
	Remedies []Remedy `json:"remedies,omitempty"`
}

// The values of TestCheck.Result.
const (
	TestOK      = "ok"
	TestWarning = "warning"
	TestFailed  = "failed"
)

// jobPath returns the route of a build or an import.
func jobPath(image, verb string, test *TestOptions) string {
	if test != nil {
		verb = "tested-" + verb
	}
	return p("/v1/osimages/%s/%s", image, verb)
}

// TestImage tests a version on the head behind the client. An event has the report, also if the test fails.
func (c *Client) TestImage(ctx context.Context, image string, r TestRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/osimages/%s/test", image), r, progress)
	return err
}
