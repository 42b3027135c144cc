package host

import (
	"cmp"
	"context"
	"os/exec"

	"github.com/clustervision/luna/installer/bmc"
	"github.com/clustervision/luna/installer/efi"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/plan"
)

// dracut is the complete initrd. It has a shell, tools, udev and all drivers.
type dracut struct {
	*machine
	order efi.BootOrder
}

// NewDracut returns the host for the complete initrd.
func NewDracut(cfg Config) (Host, error) {
	m, err := newMachine(cfg)
	return &dracut{machine: m, order: efi.BootOrder{WorkDir: WorkDir, Cards: cfg.Network.Cards, Log: cfg.Log}}, err
}

func (d *dracut) HasTools() bool { return true }

// settle waits until udev has handled all new devices, such as the disks of a slow controller or the partitions from the last
// script. Then the boot interface has its final name.
func (d *dracut) settle(ctx context.Context) {
	if out, err := exec.CommandContext(ctx, "udevadm", "settle").CombinedOutput(); err != nil {
		d.Log.Warn("the devices have not settled", "err", err, "output", string(out))
	}
	d.booted.Name = cmp.Or(d.network.Name(), d.booted.Name)
}

func (d *dracut) Connect(ctx context.Context) error {
	d.settle(ctx) // Linux before 6.2 cannot rename an active interface
	err := d.machine.Connect(ctx)
	d.settle(ctx)
	return err
}

// ConnectAlso loads the drivers for IP over InfiniBand first, because udev loads only the driver of the card.
func (d *dracut) ConnectAlso(ctx context.Context, i plan.Interface) error {
	if i.Type == plan.TypeInfiniBand {
		for _, module := range []string{"mlx4_ib", "mlx5_ib", "ib_ipoib"} {
			if out, err := exec.CommandContext(ctx, "modprobe", module).CombinedOutput(); err != nil {
				d.Log.Warn("cannot load a driver for InfiniBand", "module", module, "err", err, "output", string(out))
			}
		}
	}
	d.settle(ctx)
	return d.machine.ConnectAlso(ctx, i)
}

func (d *dracut) Run(ctx context.Context, s Script) (script.Result, error) {
	d.settle(ctx)
	d.order.Remember()
	defer d.order.Restore() // a failed script may have installed a boot loader, too
	runner := script.Runner{Dir: WorkDir, Env: s.Env, Console: d.Console}
	if s.Unpacked {
		runner.Tree = d.target.Path
	}
	return runner.Run(ctx, s.Name, s.Text)
}

func (d *dracut) Shell(ctx context.Context, hint string, env []string) error {
	d.Log.Info("opening a shell", "hint", hint, "console", d.Terminal)
	return script.Shell(ctx, d.Terminal, env)
}

func (d *dracut) SetupBMC(ctx context.Context, p plan.BMC) (bmc.Result, error) {
	return bmc.Setup(ctx, "", p, d.Log)
}

func (d *dracut) Prepare(ctx context.Context) error {
	d.settle(ctx)
	return d.target.WriteFstab()
}

func (d *dracut) Leave() {
	d.booted.Name = cmp.Or(d.network.Name(), d.booted.Name) // keeps the name
	d.machine.Leave()
}
