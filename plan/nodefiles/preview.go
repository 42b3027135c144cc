package nodefiles

import (
	"maps"
	"path"
)

// preview has the contents or the sums of files from a [Previewer], by resolved path. It lives only for one step of a run.
type preview map[string]string

// take returns a value only once, because the caller may then change the file.
func (v preview) take(p string) (value string, ok bool) {
	value, ok = v[p]
	delete(v, p)
	return value, ok
}

// preview calls a method of the Previewer for the regular files among resolved paths. It leaves out the files that the run has written,
// because the node lacks the writes of the queue and of a dry run.
func (d *disk) preview(method func(Previewer, map[string]int64) (map[string]string, error), paths []string) (found preview) {
	sizes := map[string]int64{}
	for _, p := range paths {
		if info := d.known[p]; info.Kind == Regular && !d.made[p] {
			sizes[p] = info.Size
		}
	}
	if d.canPreview(len(sizes)) {
		found, d.lost = method(d.previewer, sizes)
	}
	return found
}

// previewLinks caches the targets of the links among resolved paths.
func (d *disk) previewLinks(paths []string) {
	links := map[string]bool{}
	for _, p := range paths {
		if d.known[p].Kind == Link {
			links[p] = true
		}
	}
	if d.canPreview(len(links)) {
		var found map[string]string
		found, d.lost = d.previewer.Targets(sortedKeys(links))
		maps.Copy(d.targets, found)
	}
}

// minPreview is the number of files from which a preview needs fewer processes than a read of each file.
const minPreview = 3

func (d *disk) canPreview(files int) bool {
	return d.previewer != nil && d.lost == nil && files >= minPreview
}

// readWith is read for a file that may be in a preview of contents.
func (d *disk) readWith(texts preview, p string, limit int64) (string, error) {
	if text, ok := texts.take(p); ok && int64(len(text)) <= limit {
		return text, nil
	}
	return d.read(p, limit)
}

// sumWith is System.Sum for a file that may be in a preview of sums.
func (d *disk) sumWith(sums preview, p string) (string, error) {
	if value, ok := sums.take(p); ok {
		return value, nil
	}
	return d.sys.Sum(p)
}

// filePreviews has the sums of the files of the setup, and the contents for their differences.
type filePreviews struct{ sums, texts preview }

func previewFiles(r *run) filePreviews {
	wanted := map[string][]byte{}
	for _, f := range r.setup.Files {
		if p, err := r.resolve(f.Path, false); err == nil {
			wanted[p] = f.Content
		}
	}
	sums := r.preview(Previewer.Sums, sortedKeys(wanted))
	if r.Diff == nil {
		return filePreviews{sums: sums}
	}
	var differing []string
	for p, has := range sums {
		if has != sum(wanted[p]) && !r.userCanRedirect(p) { // a difference must not show another file
			differing = append(differing, p)
		}
	}
	return filePreviews{sums, r.preview(Previewer.Contents, differing)}
}

// userCanRedirect reports whether a user can replace a directory of a resolved path.
func (d *disk) userCanRedirect(p string) bool {
	for dir := range parentsOf([]string{path.Dir(p)}) {
		if info := d.stat(dir); info.UID != 0 || info.Mode&0o022 != 0 {
			return true
		}
	}
	return false
}
