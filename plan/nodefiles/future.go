package nodefiles

import (
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/plan"
)

// future reads the configuration that a node has after the run. So a sync decides as a boot does.
type future struct{ *run }

// planLinks collects the targets of the links of root in the setup, by resolved path. The mount points depend on these links.
func (r *run) planLinks() {
	r.links = map[string]string{}
	for _, f := range r.setup.Files {
		if f.Link == "" || !slices.Contains([]string{"", "0", rootUser}, f.Owner) {
			continue
		}
		if p, err := r.resolve(f.Path, false); err == nil && r.canBecomeLink(p) {
			r.links[p] = f.Link
		}
	}
	r.mountPoints = sync.OnceValue(func() mountPoints { return findMountPoints(future{r}) })
}

// canBecomeLink reports whether the run can clear a resolved path. The way to the key of the login cannot change.
func (r *run) canBecomeLink(p string) bool {
	isBelow := func(f plan.File) bool { return strings.HasPrefix(f.Path, p+"/") }
	switch {
	case r.login.links[p] != "" || strings.HasPrefix(r.login.file+"/", p+"/"):
		return false
	case r.stat(p).Kind == Directory:
		return !slices.ContainsFunc(r.setup.Files, isBelow) && homes{r}.onlyOfLuna(p)
	}
	return true
}

// locate resolves the path of a directory.
func (r future) locate(dir string) (string, error) { return r.resolveWith(r.links, dir, true) }

// text returns the content of a file, or "" if the node cannot have the file.
func (r future) text(name string) string {
	for range maxLinks {
		i := slices.IndexFunc(r.setup.Files, func(f plan.File) bool { return f.Path == name })
		switch {
		case i < 0:
			return r.ofImage(name)
		case r.setup.Files[i].Link == "":
			return string(r.setup.Files[i].Content)
		case path.IsAbs(r.setup.Files[i].Link):
			name = r.setup.Files[i].Link
		default:
			name = path.Join(path.Dir(name), r.setup.Files[i].Link)
		}
	}
	return ""
}

// ofImage returns the content of a file that the setup does not have.
func (r future) ofImage(name string) string {
	p, _ := r.resolve(name, false) // the next call has the same error
	if f := r.record.Files[p]; f != nil && !f.Gone && !slices.Contains(r.setup.Unrendered, f.Path) {
		if !f.Saved {
			return ""
		}
		name = r.record.savedPath(p)
	}
	p, err := r.resolve(name, true)
	if err != nil {
		return ""
	}
	text, _ := r.read(p, maxRead) // a special file configures nothing
	return text
}

// glob returns the paths that may exist for a pattern. Only the last name can have wildcards.
func (r future) glob(pattern string) (paths []string) {
	dir := path.Dir(pattern)
	if p, err := r.resolve(dir, true); err == nil && r.stat(p).Kind == Directory {
		names, err := r.sys.List(p)
		_ = r.check(err) // an unreadable directory configures nothing
		for _, name := range names {
			paths = append(paths, path.Join(dir, name))
		}
	}
	for _, f := range r.setup.Files {
		paths = append(paths, f.Path)
	}
	return slices.DeleteFunc(paths, func(p string) bool {
		matches, _ := path.Match(pattern, p)
		return !matches
	})
}
