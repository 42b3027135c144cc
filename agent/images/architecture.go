package images

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"runtime"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/sandbox"
)

// withoutDracut returns a warning if the build cannot use dracut, or "".
func (p *builder) withoutDracut(ctx context.Context) (warning string, err error) {
	const effect = "so nodes can boot only diskless: for scripts, disks and the service shell"
	if !initrd.HasDracut(p.osimage.Path) {
		return "the image has no dracut, " + effect + ", install dracut in the image and build again", nil
	}
	if p.arch == "" || p.arch == runtime.GOARCH {
		return "", nil
	}
	work, err := os.MkdirTemp(p.mesh.Config.DataDir, WorkDir)
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	failure := sandbox.Isolated{ImageDir: p.osimage.Path, Work: work}.Run(ctx, io.Discard, "/bin/sh", "-c", ":")
	if failure == nil || ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	cause := fmt.Sprintf("this head has %s, and cannot run the dracut of an image for %s", runtime.GOARCH, p.arch)
	// The new version would replace a version that the nodes can boot.
	need := ""
	if p.addsDracutModules() {
		need = "the osimage has dracutmodules"
	}
	for _, g := range p.groups {
		need = cmp.Or(need, method.ShellReason(g))
	}
	if need != "" {
		return "", fmt.Errorf("%s: %w. The nodes need dracut, because %s", cause, failure, need)
	}
	return fmt.Sprintf("%s, %s, %s, and build again", cause, effect, sandbox.EmulatorAdvice), nil
}
