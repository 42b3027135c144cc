package nodefiles

import (
	"errors"

	"github.com/clustervision/luna/plan/bootfiles"
)

// withInstalled adds the lines of the installer to a write or a removal. At a boot, the installer adds them after Apply.
func withInstalled(r *run, p Put) (Put, error) {
	if !r.Installed || !bootfiles.HasLines(p.Path) || r.stat(p.Path).Kind != Regular {
		return p, nil
	}
	present, err := r.read(p.Path, maxRead)
	if err != nil {
		return p, err
	}
	saved := r.record.savedPath(p.Path)
	file := bootfiles.Installed{Name: p.Path, Text: present, RootType: r.mounts["/"]}
	if r.stat(saved).Kind == Regular {
		if file.Earlier, err = r.read(saved, maxRead); err != nil {
			return p, err
		}
	}
	if p.Path == bootfiles.KernelCmdline {
		_, file.Grub = follow(r.disk, bootfiles.GrubDefaults)
	}
	next := p
	if p.CopyOf != "" {
		next = Put{Path: p.Path, Info: r.stat(saved), Content: []byte(file.Earlier)}
	} else if p.Kind == Missing {
		next.Info = Info{Kind: Regular, Mode: 0o644}
	}
	if next.Kind == Link && file.IsNeeded() {
		return p, errors.New("a link would remove the lines of the installer for the next boot: give the file a content")
	}
	text := file.Complete(string(next.Content))
	if next.Kind == Link || text == string(next.Content) {
		return p, nil
	}
	next.Content = []byte(text)
	return next, nil
}
