// Package bmc configures the BMC of the machine from the inside.
package bmc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/installer/internal/script"
	"github.com/clustervision/luna/installer/internal/tree"
	"github.com/clustervision/luna/installer/internal/wait"
	"github.com/clustervision/luna/internal/plan"
)

const (
	// bmcTimeout limits the setup of the BMC, because a node works without its BMC.
	bmcTimeout = 2 * time.Minute
	// privilegeAdministrator is the privilege level "administrator" in ipmitool.
	privilegeAdministrator = "4"
	maxBMCPassword         = 20 // bytes (IPMI 2.0, 22.30)
)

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

// Setup configures the BMC as far as possible, with the programs of the system in the directory root, or of this system for "".
// It reports whether the BMC has the user and the password of the plan.
func Setup(ctx context.Context, root string, p plan.BMC, log *slog.Logger) (login bool, _ error) {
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

// run configures the BMC as far as possible. It reports whether the BMC has the user and the password of the
// plan. The error has the errors of all settings.
func (b bmcSetup) run(ctx context.Context, p plan.BMC) (login bool, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, bmcTimeout, fmt.Errorf("the BMC took more than %s", bmcTimeout))
	defer cancel()
	if err := b.load(ctx); err != nil {
		return false, err
	}
	var errs []error
	var lan bool
	if p.Address.IsValid() {
		var err error
		lan, err = b.lan(ctx, p)
		errs = append(errs, err)
	}
	user, err := b.user(ctx, p)
	login = err == nil
	errs = append(errs, err)
	if lan || user {
		b.log.Info("resetting the BMC, which takes a minute")
		_, err := b.call(ctx, "mc", "reset", "cold")
		errs = append(errs, err)
	}
	return login, errors.Join(errs...)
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

// lan sets the address of the BMC, and reports whether a setting has changed.
func (b bmcSetup) lan(ctx context.Context, p plan.BMC) (changed bool, err error) {
	if !p.Address.Addr().Is4() {
		return false, fmt.Errorf("the BMC's address %s is not IPv4", p.Address)
	}
	channel := strconv.Itoa(p.NetChannel)
	have, err := b.read(ctx, "lan", "print", channel)
	if err != nil {
		return false, err
	}
	gateway := have["Default Gateway IP"] // unchanged if the plan has no gateway: the BMC may need a router
	if p.Gateway.IsValid() {
		gateway = p.Gateway.String()
	}
	for _, s := range []struct {
		name, want string // in the output of "lan print"
		set        []string
	}{
		{"IP Address Source", "Static Address", []string{"ipsrc", "static"}},
		{"IP Address", p.Address.Addr().String(), []string{"ipaddr"}},
		{"Subnet Mask", net.IP(net.CIDRMask(p.Address.Bits(), 32)).String(), []string{"netmask"}},
		{"Default Gateway IP", gateway, []string{"defgw", "ipaddr"}},
	} {
		if have[s.name] == s.want {
			continue
		}
		b.log.Info("changing the BMC", "setting", s.name, "from", have[s.name], "to", s.want)
		set := append([]string{"lan", "set", channel}, s.set...)
		if s.set[0] != "ipsrc" {
			set = append(set, s.want)
		}
		if _, err := b.call(ctx, set...); err != nil {
			return changed, err
		}
		changed = true
	}
	return changed, nil
}

// user sets the administrator of the BMC, and reports whether a setting has changed.
func (b bmcSetup) user(ctx context.Context, p plan.BMC) (changed bool, err error) {
	channel, id := strconv.Itoa(p.MgmtChannel), strconv.Itoa(p.UserID)
	have, err := b.read(ctx, "channel", "getaccess", channel, id)
	if err != nil {
		return false, err
	}
	if have["User Name"] != p.User {
		b.log.Info("changing the BMC", "setting", "name of user "+id, "from", have["User Name"], "to", p.User)
		if _, err := b.call(ctx, "user", "set", "name", id, p.User); err != nil {
			return false, err
		}
		changed = true
	}
	// The password is always written, because some BMCs accept every password in a test. Setting a password
	// needs no reset.
	if err := b.password(ctx, p); err != nil {
		return changed, err
	}
	// Only the settings for a login are compared, because some BMCs do not store the rest.
	if have["IPMI Messaging"] != "enabled" || have["Privilege Level"] != "ADMINISTRATOR" {
		b.log.Info("changing the BMC", "setting", "access of user "+id, "from", have["Privilege Level"], "to", "ADMINISTRATOR")
		if _, err := b.call(ctx, "channel", "setaccess", channel, id, "link=on", "ipmi=on", "callin=on", "privilege="+privilegeAdministrator); err != nil {
			return changed, err
		}
		changed = true
	}
	_, err = b.call(ctx, "user", "enable", id) // some versions of ipmitool do not show whether the user is enabled
	return changed, err
}

// password sets the password of the user. Any user of this machine can read arguments, so ipmitool reads the
// command from its standard input. The command has the password as bytes, because ipmitool has its own rules to
// split a line into words.
//
// Set User Password: network function 6, command 47h, user, operation 2, and 16 bytes; or 20 bytes, with bit 7
// of the user set.
func (b bmcSetup) password(ctx context.Context, p plan.BMC) error {
	id, data := p.UserID, make([]byte, 16)
	if len(p.Password) > maxBMCPassword {
		return fmt.Errorf("the password of the BMC's user %q has %d characters, but IPMI supports %d", p.User, len(p.Password), maxBMCPassword)
	}
	if len(p.Password) > len(data) {
		id, data = id|0x80, make([]byte, maxBMCPassword)
	}
	copy(data, p.Password)
	var line strings.Builder
	fmt.Fprintf(&line, "raw 0x06 0x47 0x%02x 0x02", id)
	for _, c := range data {
		fmt.Fprintf(&line, " 0x%02x", c)
	}
	line.WriteByte('\n')
	if _, err := b.callWithInput(ctx, line.String(), "exec", "/proc/self/fd/0"); err != nil {
		return fmt.Errorf("set the password of the BMC's user %d: %w", p.UserID, err)
	}
	return nil
}

// read runs ipmitool and parses output lines of the form "name : value".
func (b bmcSetup) read(ctx context.Context, args ...string) (map[string]string, error) {
	text, err := b.call(ctx, args...)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, ":"); ok {
			values[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return values, nil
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
			return "", errors.New("ipmitool is not in the initrd: install ipmitool in the osimage and pack the osimage again")
		}
		if err == nil || try == 3 || wait.Sleep(ctx, b.pause) != nil {
			return out, err
		}
	}
}

// execute runs a program and returns its output. An error has the last line of the error output, and never the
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
	return "", fmt.Errorf("%s %s: %w", path.Base(program), strings.Join(args, " "), err)
}
