package disks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

// This file finds the request that a refusal advises. It tries requests on the planning, so the advice is sufficient, and has no option
// that the installation can do without.

// permissions are the options of luna node reinstall.
type permissions struct {
	adopt, wipe, others bool
	erase               []string // sorted mount points of the node's own preserved file systems; "": a name is unknown
}

func (a *permissions) include(b permissions) {
	a.wipe = a.wipe || b.wipe
	a.others = a.others || b.others
	a.erase = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.erase, b.erase))))
}

func (a permissions) options() string {
	var options []string
	if a.adopt {
		options = append(options, "--adopt")
	}
	if a.wipe {
		options = append(options, "--wipe")
	}
	if a.others {
		options = append(options, "--erase-others")
	}
	if slices.Contains(a.erase, "") {
		options = append(options, "--erase-kept")
	} else if len(a.erase) > 0 {
		options = append(options, "--erase-kept="+strings.Join(a.erase, ","))
	}
	return strings.Join(options, " ")
}

// attempt is the input of the planning.
type attempt struct {
	plan     plan.Disks
	disks    []Disk
	rootSize int64
}

// with returns the attempt after a new request.
func (a attempt) with(given permissions) attempt {
	_, done := withoutUsedRequest(a.plan, a.disks)
	a.plan = plan.Disks{
		Sets: a.plan.Sets, Owner: a.plan.Owner, Used: a.plan.Used, Request: done + 1,
		Adopt: given.adopt, Wipe: given.wipe, EraseOthers: given.others, ErasePreserved: slices.Contains(given.erase, ""), Erase: given.erase,
	}
	return a
}

// advise completes a refusal. The search begins with a reinstall request that permits nothing, because the pending request may be too wide, and
// one permission can uncover a further reason.
func (a attempt) advise(r *Refusal) {
	if r.final {
		return
	}
	p, _ := withoutUsedRequest(a.plan, a.disks)
	isAdopted := func(d Disk) bool { return p.Adopt && d.others != nil && adopts(p, d, a.disks) }
	r.permissions = permissions{adopt: slices.ContainsFunc(a.disks, isAdopted)}
	r.causes = nil
	for {
		_, next := a.with(r.permissions).run()
		if next == nil {
			break
		}
		before := r.options()
		r.include(next.permissions)
		r.causes = append(r.causes, next.causes...)
		for _, reason := range next.Reasons {
			r.add(new(bool), "%s", reason)
		}
		if next.final || r.options() == before {
			r.final = true
			return
		}
	}
	a.dropNeedless(r)
	a.refuseWiderLoss(r)
}

// dropNeedless removes each erasure without which the installation works. One of two preserved file systems may free enough space.
func (a attempt) dropNeedless(r *Refusal) {
	for _, mount := range r.erase {
		fewer := r.permissions
		fewer.erase = slices.DeleteFunc(slices.Clone(r.erase), func(m string) bool { return m == mount })
		if _, refusal := a.with(fewer).run(); refusal == nil {
			r.permissions = fewer
		}
	}
}

// refuseWiderLoss withdraws the advice if it erases a preserved partition of the node that is no cause of the refusal. --erase-kept
// applies to all disks.
func (a attempt) refuseWiderLoss(r *Refusal) {
	advised := a.with(r.permissions)
	l, _ := advised.run()
	var lost []string
	for _, t := range l.disks {
		for _, part := range t.Partitions {
			if isPreservedInLayout(l.volumes, part) && erases(advised.plan, part.ID) && !slices.Contains(r.causes, place{t.Name, part.Number}) {
				lost = append(lost, fmt.Sprint(part.label().key, " on ", t.Name))
			}
		}
	}
	if lost == nil {
		return
	}
	remedy := "remove the disk whose copy you do not need, or erase it with wipefs --all in the shell on the console"
	if slices.Contains(r.erase, "") {
		remedy = "give it the complete mount point of the file system that you do not need"
	}
	r.add(&r.final, "--erase-kept would lose the node's own %s: %s", strings.Join(lost, " and "), remedy)
}
