package disks

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

// mismatch returns why a set cannot select a disk, or "".
func mismatch(m plan.DiskMatch, d Disk) string {
	isNamed := m.Serial != nil || m.WWN != nil || m.Path != nil
	wwns := lists.Map(m.WWN, plainWWN)
	switch {
	case d.Unusable != "":
		return d.Unusable
	case m.Transport == nil && !slices.Contains(plan.LocalTransports, d.Transport):
		return "no local disk"
	case m.Transport != nil && !slices.Contains(m.Transport, d.Transport):
		return "different transport"
	case d.Removable && d.Transport != "usb" && !isNamed:
		return "removable"
	case d.Size < m.MinSize:
		return "too small"
	case m.MaxSize > 0 && d.Size > m.MaxSize:
		return "too large"
	case m.Rotational != nil && *m.Rotational != d.Rotational:
		return map[bool]string{true: "rotational", false: "not rotational"}[d.Rotational]
	case !matches(m.Model, d.Model):
		return "different model"
	case !matches(m.Serial, d.Serial):
		return "different serial"
	case !matches(wwns, d.WWN):
		return "different wwn"
	case !matches(m.Path, d.Paths...):
		return "different path"
	}
	return ""
}

// matches reports whether a value matches a pattern, or whether there are no patterns. udev writes the blanks of a model as _.
func matches(patterns []string, values ...string) bool {
	plain := strings.NewReplacer(" ", "_", "/", "_")
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		return slices.ContainsFunc(values, func(value string) bool {
			ok, _ := path.Match(strings.ToLower(plain.Replace(pattern)), strings.ToLower(plain.Replace(value))) // the head has checked the pattern
			return ok && value != ""
		})
	})
}

func matchesAny(sets []plan.DiskSet, d Disk) bool {
	return slices.ContainsFunc(sets, func(s plan.DiskSet) bool { return mismatch(s.Match, d) == "" })
}

// earlierSet returns the number of the set that a disk matches and has a volume of, or -1.
func earlierSet(sets []plan.DiskSet, d Disk) int {
	for s, set := range sets {
		for v, volume := range set.Volumes {
			if mismatch(set.Match, d) == "" && slices.ContainsFunc(d.Partitions, func(p Partition) bool { return p.ID.hasKey(keyOf(volume, s, v)) }) {
				return s
			}
		}
	}
	return -1
}

// selectDisks returns the disks of each set. The sets choose in their order, but a disk stays in the set of its earlier installation.
// A set that takes all remaining disks chooses last. The result does not depend on the names of the disks.
func selectDisks(p plan.Disks, disks []Disk, r *Refusal) [][]Disk {
	chosen, taken := make([][]Disk, len(p.Sets)), map[string]bool{}
	var first, last []int
	for s, set := range p.Sets {
		if set.TakesRest() {
			last = append(last, s)
		} else {
			first = append(first, s)
		}
	}
	for _, s := range append(first, last...) {
		set := p.Sets[s]
		var own, others []Disk
		for _, d := range disks {
			switch earlier := earlierSet(p.Sets, d); {
			case earlier == s:
				own = append(own, d)
			case earlier < 0 && !taken[d.Name] && mismatch(set.Match, d) == "":
				others = append(others, d)
			}
		}
		slices.SortFunc(own, preferred)
		slices.SortFunc(others, preferred)
		if hasMirror(set) {
			others = newDrivesFirst(own, others)
		}
		all, count := slices.Concat(own, others), set.Count
		if count == 0 {
			count = max(1, len(all))
		}
		ambiguous := fmt.Sprintf("%d disks match for %s, but the count is %d", len(all), describe(set), count)
		switch {
		case len(all) < count:
			r.add(&r.missing, "%d of %s for %s were found", len(all), plural.Count(count, "disk", "disks"), describe(set))
			r.final = true
			continue
		case len(all) == count || len(own) == count:
		case len(own) > count && slices.ContainsFunc(own, func(d Disk) bool { return hasPreserved(p, d) }):
			r.add(&r.final, "%s, and %d of them have file systems of this node: select the disks by their serial", ambiguous, len(own))
		default:
			r.needWipe(p, "%s", ambiguous)
		}
		chosen[s] = all[:count]
		for _, d := range chosen[s] {
			taken[d.Name] = true
		}
	}
	return chosen
}

// preferred orders disks for a choice: disks without data first, then small disks.
func preferred(a, b Disk) int {
	data := func(d Disk) int { return min(1, len(d.Foreign)+len(d.Partitions)) }
	return cmp.Or(data(a)-data(b), cmp.Compare(a.Size, b.Size), slices.Compare(a.Paths, b.Paths), cmp.Compare(a.Serial, b.Serial), cmp.Compare(a.Name, b.Name))
}

// hasPreserved reports whether a disk has a preserved file system that the request does not erase.
func hasPreserved(p plan.Disks, d Disk) bool {
	return slices.ContainsFunc(d.Partitions, func(part Partition) bool { return part.label().state == stateKeep && !erases(p, part.ID) })
}

// describe returns the name of a set: the root, or the first volume.
func describe(s plan.DiskSet) string {
	if s.HasRoot() {
		return "/"
	}
	return cmp.Or(s.Volumes[0].Mount, plan.Swap)
}

// diskLines describes each disk with its content, and with its use if the installation were permitted.
func diskLines(sets []plan.DiskSet, disks []Disk, chosen [][]Disk) (lines []string) {
	for _, d := range disks {
		use := "not selected: " + mismatch(sets[0].Match, d)
		if matchesAny(sets, d) {
			use = "matches"
		}
		for s, set := range sets {
			if slices.ContainsFunc(chosen[s], func(c Disk) bool { return c.Name == d.Name }) {
				use = released.Selected + describe(set)
			}
		}
		var content []string
		for _, p := range slices.Concat(d.Partitions, d.others) {
			if l := p.label(); l.state == stateKeep {
				content = append(content, "the kept "+l.key)
			}
		}
		switch {
		case d.Foreign != "":
			use += "; has " + strings.Join(append(content, d.Foreign), " and ")
		case d.Partitions != nil:
			use += "; has " + strings.Join(append([]string{"partitions of this node"}, content...), " and ")
		case d.Inspected && d.Unusable == "":
			use += "; empty"
		}
		lines = append(lines, fmt.Sprint(released.DiskLine, d, ": ", use))
	}
	return lines
}
