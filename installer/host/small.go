package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"

	"github.com/clustervision/luna/installer/bmc"
	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// small is the small initrd. It has no shell, no udev, and only few drivers. Other programs come from the unpacked tree.
type small struct {
	*machine
	linkFailures int               // attempts without a network
	names        map[string]string // of interfaces in the installed system, by their present names
}

// maxLinkFailures is the number of attempts without a network until the small initrd restarts the machine.
const maxLinkFailures = 5

// NewSmall returns the host for the small initrd.
func NewSmall(cfg Config) (Host, error) {
	m, err := newMachine(cfg)
	return &small{machine: m, names: map[string]string{}}, err
}

func (s *small) HasTools() bool { return false }

func (s *small) Connect(ctx context.Context) error {
	err := s.machine.Connect(ctx)
	if err == nil {
		return nil
	}
	// After a failed boot, the heads send the complete initrd, which has all drivers. But a switch may also need some minutes to
	// start.
	if s.linkFailures++; s.linkFailures == maxLinkFailures || !s.network.IsUsable() {
		err = fmt.Errorf("%w: %w", ErrRestart, err)
	}
	return err
}

func (s *small) Run(context.Context, Script) (script.Result, error) {
	return script.Result{}, fmt.Errorf("the small initrd has no shell: %w", errors.ErrUnsupported)
}

func (s *small) Shell(context.Context, string, []string) error { return errors.ErrUnsupported }

func (s *small) SetupBMC(ctx context.Context, p plan.BMC) (result bmc.Result, err error) {
	err = tree.WithSystemMounts(s.target.Path, func() (err error) {
		result, err = bmc.Setup(ctx, s.target.Path, p, s.Log)
		return err
	})
	return result, err
}

func (s *small) Cards() []network.Card {
	cards := s.network.Cards()
	for i, c := range cards {
		cards[i].Name = cmp.Or(s.names[c.Name], c.Name)
	}
	return cards
}

// Prepare asks the udev of the system at the target for the names of the boot cards. The kernel has named the boot interface
// eth0. Linux before 6.2 cannot rename an active interface, so the udev of the system could not change the name later. Leave
// renames the interface.
func (s *small) Prepare(ctx context.Context) error {
	present := []string{s.network.Name()}
	for _, c := range s.network.Cards() {
		present = append(present, c.Name)
	}
	for _, name := range slices.Compact(present) {
		if err := s.askUdev(ctx, name); err != nil {
			return fmt.Errorf("get the name of the interface %s from udev: %w", name, err)
		}
	}
	s.booted.Name = cmp.Or(s.names[present[0]], s.booted.Name)
	return nil
}

// askUdev stores the name that the system at the target gives to an interface.
func (s *small) askUdev(ctx context.Context, present string) error {
	var out []byte
	err := tree.WithSystemMounts(s.target.Path, func() (err error) {
		out, err = tree.Command(ctx, s.target.Path, "udevadm", "test", "--action=add", "/sys/class/net/"+present).CombinedOutput()
		return err
	})
	if errors.Is(err, exec.ErrNotFound) {
		return nil // a system without udev keeps the name
	}
	if name := udevName(out); err == nil && name != "" {
		s.Log.Info("the operating system renames the interface", "interface", present, "name", name)
		s.names[present] = name
	}
	return err
}

var (
	// ruleName matches the log message for a rule with NAME=. The default rule takes the name from ID_NET_NAME.
	ruleName = regexp.MustCompile(`(?:\bNAME '|Set network interface name: )([^\s'/]{1,15})['\n]`)
	linkName = regexp.MustCompile(`(?m)^\s*ID_NET_NAME=(\S+)$`)
)

// udevName returns the new name of an interface in the output of udevadm test, or "".
func udevName(output []byte) string {
	for _, pattern := range []*regexp.Regexp{ruleName, linkName} {
		if all := pattern.FindAllSubmatch(output, -1); all != nil {
			return string(all[len(all)-1][1])
		}
	}
	return ""
}
