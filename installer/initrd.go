package installer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/installer/host"
)

// initrdTimeout limits the download of the complete initrd. The next attempt gets a new plan with the current heads.
const initrdTimeout = 10 * time.Minute

// needsCompleteInitrd reports whether the installation must begin again in the complete initrd. Scripts need its shell, and
// disk layouts need its tools. After a failure, its shell and its drivers may help. A torrent_if needs its driver, and its name from udev.
// So does a boot card with another driver than the boot interface.
func (in *Installer) needsCompleteInitrd() bool {
	_, noTorrent := torrentInterface(in.plan)
	needsTools := in.plan.Scripts().Names() != nil || in.plan.Disks != nil
	wantsDrivers := in.hasFailed || noTorrent == nil || in.lacksNodeCard()
	getsDrivers := wantsDrivers && in.plan.Initrd != nil
	return !in.host.HasTools() && (needsTools || getsDrivers)
}

// installCompleteInitrd makes the complete initrd the system on the target.
func (in *Installer) installCompleteInitrd(ctx context.Context) error {
	if in.plan.Initrd == nil {
		return fmt.Errorf("%w: the plan has no initrd with the tools that the scripts need", host.ErrRestart)
	}
	in.log.Info("downloading the complete initrd", "mib", in.plan.Initrd.Size/mib)
	in.rewind(0)
	ctx, cancel := context.WithTimeout(ctx, initrdTimeout)
	defer cancel()
	if err := in.unpackInitrd(ctx); err != nil {
		return errors.Join(err, in.host.Begin())
	}
	if err := in.host.Prepare(ctx); err != nil {
		in.log.Warn("the interface keeps its name", "err", err)
	}
	in.host.Leave()
	in.log.Info("starting the complete initrd")
	return nil
}

// unpackInitrd downloads the complete initrd, and unpacks it with this program and the boot token to a new tmpfs on the target.
func (in *Installer) unpackInitrd(ctx context.Context) error {
	workDir := filepath.Join(host.WorkDir, "initrd")
	if err := errors.Join(in.host.MountTmpfs("size=90%"), os.MkdirAll(workDir, 0o700)); err != nil {
		return err
	}
	d, err := deliver(ctx, *in.plan.Initrd, workDir, 0, in.heads, in.heads.source(in.heads.list(), *in.plan.Initrd), in.log)
	if err != nil {
		return err
	}
	defer d.close()
	body := d.Reader()
	defer body.Close()
	if err := artifact.UnpackInitrd(body, in.target.Path); err != nil {
		return fmt.Errorf("unpack the initrd: %w", err)
	}
	if err := d.Wait(ctx); err != nil {
		return err
	}
	if err := smallinitrd.CopyInstaller(in.target.Path); err != nil {
		return fmt.Errorf("copy the installer into the initrd: %w", err)
	}
	if err := in.host.CheckStart(ctx, "/init"); err != nil {
		return fmt.Errorf("cannot start the complete initrd of osimage '%s': %w", in.plan.OSImage, err)
	}
	return os.WriteFile(filepath.Join(in.target.Path, in.cfg.TokenFile), []byte(in.cfg.Boot.Token), 0o600)
}
