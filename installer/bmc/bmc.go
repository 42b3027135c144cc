// Package bmc configures the BMC of the machine from the inside.
package bmc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

// bmcTimeout limits the setup of the BMC, because a node works without its BMC.
const bmcTimeout = 2 * time.Minute

// bmcSetup configures the BMC of this machine with ipmitool and the driver of the kernel. Settings are read
// first and only written if they differ, because some changes require a reset of the BMC. During a reset the
// BMC is unavailable for a minute.
type bmcSetup struct {
	modprobe, ipmitool string        // programs
	root               string        // directory of a system with the programs; "": this system
	devices            []string      // possible names of the driver's device
	timeout            time.Duration // of one call of a program
	pause              time.Duration // time for the device to appear, and between two attempts of a call
	log                *slog.Logger
}

// Result has the settings that the BMC has confirmed, also after an error.
type Result struct {
	Login bool // the BMC has the user and the password of the plan
	VLAN  *int // see [plan.Report].BMCVLAN
}

// Setup configures the BMC as far as possible, with the programs of the system in the directory root, or of this system for "".
func Setup(ctx context.Context, root string, p plan.BMC, log *slog.Logger) (Result, error) {
	b := newBMCSetup(log)
	b.root = root
	return b.run(ctx, p)
}

func newBMCSetup(log *slog.Logger) bmcSetup {
	return bmcSetup{
		modprobe: "modprobe", ipmitool: "ipmitool",
		devices: []string{"/dev/ipmi0", "/dev/ipmi/0", "/dev/ipmidev/0"}, // the same names as in ipmitool
		timeout: 20 * time.Second, pause: 2 * time.Second, log: log,
	}
}

// run configures the BMC as far as possible. The error has the errors of all settings.
func (b bmcSetup) run(ctx context.Context, p plan.BMC) (Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, bmcTimeout, fmt.Errorf("the BMC took more than %s", bmcTimeout))
	defer cancel()
	if err := b.load(ctx); err != nil {
		return Result{}, err
	}
	vlan, tagged, vlanErr := b.vlan(ctx, p) // first, because a BMC can lose its address in a new VLAN
	lan, lanErr := b.lan(ctx, p)
	p.UserID = b.userID(ctx, p)
	user, userErr := b.user(ctx, p)
	errs := []error{vlanErr, lanErr, userErr}
	if !p.KeepIPMI {
		errs = append(errs, b.remoteAccess(ctx, p))
	}
	if tagged || lan || user {
		b.log.Info("resetting the BMC, which takes a minute")
		_, err := b.execute(ctx, "", b.ipmitool, "mc", "reset", "cold") // only once: a BMC may restart without an answer
		errs = append(errs, err)
	}
	return Result{Login: userErr == nil, VLAN: vlan}, errors.Join(errs...)
}

// load makes the kernel find the BMC.
func (b bmcSetup) load(ctx context.Context) error {
	if b.device() {
		return nil
	}
	// ipmi_ssif is for a BMC on an SMBus, as in most machines with ARM processors. A module may be missing
	// because the kernel has the driver built in.
	var said []string
	for _, module := range []string{"ipmi_msghandler", "ipmi_devintf", "ipmi_si", "ipmi_ssif"} {
		if _, err := b.execute(ctx, "", b.modprobe, module); err != nil {
			b.log.Warn("cannot load a driver for the BMC", "module", module, "err", err)
			said = append(said, err.Error())
		}
	}
	found, err := wait.For(ctx, b.pause, 50*time.Millisecond, func() (bool, error) { return b.device(), nil })
	if err == nil && !found {
		err = fmt.Errorf("the kernel has found no BMC: %s does not exist: %s", b.devices[0], cmp.Or(strings.Join(said, "; "), "all drivers are loaded"))
	}
	return err
}

func (b bmcSetup) device() bool {
	return slices.ContainsFunc(b.devices, func(name string) bool {
		_, err := os.Stat(name)
		return err == nil
	})
}

// call runs ipmitool without secrets.
func (b bmcSetup) call(ctx context.Context, args ...string) (string, error) {
	return b.callWithInput(ctx, "", args...)
}

// callWithInput runs ipmitool. After an error it tries again, at most three times in total.
func (b bmcSetup) callWithInput(ctx context.Context, input string, args ...string) (string, error) {
	for try := 1; ; try++ {
		out, err := b.execute(ctx, input, b.ipmitool, args...)
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
			return "", errors.New("ipmitool is not in the initrd: install ipmitool in the osimage and build the osimage again")
		}
		if err == nil || isFinal(out, err) || try == 3 || sleep.For(ctx, b.pause) != nil {
			return out, err
		}
	}
}

// isFinal reports whether another attempt would fail, too. Release 1.8.19 of ipmitool ends "lan print" with an error at the first
// optional parameter that the BMC lacks.
func isFinal(output string, err error) bool {
	return strings.Contains(output, "IP Address") || answered(err, codesUnsupported...) || answered(err, wrongPasswordSize)
}

// wrongPasswordSize is the answer to the test of a password in the other form (22.30).
const wrongPasswordSize = "0x81"

// codesUnsupported are the completion codes for an unknown parameter and an unknown command (IPMI 2.0, table 5-2).
var codesUnsupported = []string{"0x80", "0xc1", "0xc9", "0xcc"}

// answered reports whether the error of "ipmitool raw" has one of the completion codes.
func answered(err error, codes ...string) bool {
	return err != nil && slices.ContainsFunc(codes, func(code string) bool { return strings.Contains(err.Error(), "rsp="+code) })
}

// execute runs a program and returns its output, also after an error. An error has the last line of the error output, and never the
// input.
func (b bmcSetup) execute(ctx context.Context, input, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, b.timeout, fmt.Errorf("no answer within %s", b.timeout))
	defer cancel()
	var out bytes.Buffer
	said := &script.LastLines{}
	cmd := tree.Command(ctx, b.root, program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, said
	cmd.WaitDelay = script.OutputTimeout
	err := cmd.Run()
	if err == nil {
		return out.String(), nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	} else if lines := said.Lines(); len(lines) > 0 {
		err = fmt.Errorf("%s (%w)", lines[len(lines)-1], err)
	}
	return out.String(), fmt.Errorf("%s %s: %w", path.Base(program), strings.Join(args, " "), err)
}
