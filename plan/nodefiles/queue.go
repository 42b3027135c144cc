package nodefiles

import (
	"cmp"
	"path"
)

// queued is a write that waits for run.flush. The disk already shows its result.
type queued struct {
	Put
	old    Info
	reload string // the command of the file, or ""
	done   func(error)
}

// later queues a write to a resolved path, after its missing parents. done gets the result.
func (r *run) later(p Put, reload string, done func(error)) {
	p, err := r.guard(p)
	if err != nil {
		done(err)
		return
	}
	for _, dir := range r.missing(p.Path) {
		r.later(Put{Path: dir, Info: parentInfo}, "", func(error) {}) // the write of p gets the error
	}
	if p.Kind == Directory {
		r.record.Dirs[p.Path] = true
	}
	r.queue = append(r.queue, queued{p, r.stat(p.Path), reload, done})
	r.remember(p)
}

// flush writes the record once, and then makes the queued writes.
func (r *run) flush() {
	queue := r.queue
	r.queue = nil
	r.save()
	created := createAll(r.disk, queue)
	failed := map[string]error{}
	for _, q := range queue {
		if created[q.Path] {
			q.done(nil)
			continue
		}
		err := cmp.Or(r.lost, failed[path.Dir(q.Path)])
		if err == nil && q.old.Kind != Missing { // a new file can be a renamed file, whose old path is already gone
			err = checkHeld(r, q.reload)
		}
		if err == nil {
			err = r.check(r.sys.Put(q.Put))
		}
		if err != nil {
			failed[q.Path] = err
			r.known[q.Path] = q.old
			delete(r.targets, q.Path)
		}
		q.done(err)
	}
}

// createAll gives the new paths to a System that is a Creator.
func createAll(d *disk, queue []queued) (created map[string]bool) {
	creator, ok := d.sys.(Creator)
	if !ok || d.lost != nil {
		return nil
	}
	var fresh []Put
	for _, q := range queue {
		if q.old.Kind == Missing {
			fresh = append(fresh, q.Put)
		}
	}
	created, d.lost = creator.Create(fresh)
	return created
}
