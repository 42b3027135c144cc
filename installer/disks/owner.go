package disks

import (
	"slices"

	"github.com/clustervision/luna/plan"
)

// This file decides which partitions belong to the node, although their IDs do not say so.

// withRepairs returns a copy of the disks in which the partitions that a person has created for one of Luna's arrays or file systems
// have their marks again. This is the state after the repair of a mirror by hand.
func withRepairs(p plan.Disks, disks []Disk) []Disk {
	repaired := slices.Clone(disks)
	for i, d := range disks {
		t := table{d.present.id, slices.Clone(d.present.partitions)}
		for n, part := range t.partitions {
			if !part.ID.isMark() && part.Content.Type != "" {
				t.partitions[n] = withMarks(p, part, disks)
			}
		}
		if !slices.Equal(t.partitions, d.present.partitions) {
			repaired[i].classify(p.Owner, t, d.whole)
		}
	}
	return repaired
}

// withMarks takes the marks of a partition from another member of its array, or else from the ID of its content.
func withMarks(p plan.Disks, part Partition, disks []Disk) Partition {
	for _, d := range disks {
		for _, twin := range d.present.partitions {
			if twin.Content == part.Content && twin.ID.isMark() && twin.label().state != stateNew {
				part.ID = twin.ID.sibling()
				part.Name = twin.Name
				return part
			}
		}
	}
	content := parseGUID(part.Content.UUID)
	key, isDeclared := declaredKey(p, content)
	if !content.isMark() || !isDeclared && !content.belongsTo(p.Owner) {
		return part
	}
	part.ID = content.sibling()
	if l := part.label(); isDeclared && !part.isNamed() {
		l.key = key
		if key[0] != '/' || slices.Contains(neverPreserved, key) {
			l.state = stateMade
		}
		part.Name = l.String()
	}
	return part
}

// declaredKey returns the key of an ID if the layout has a volume with this key.
func declaredKey(p plan.Disks, id guid) (string, bool) {
	for s, set := range p.Sets {
		for v, volume := range set.Volumes {
			if key := keyOf(volume, s, v); id.hasKey(key) {
				return key, true
			}
		}
	}
	return "", false
}

// withAdopted returns a copy of the disks. If the request adopts disks, Luna's partitions on these disks belong to the node.
func withAdopted(p plan.Disks, disks []Disk) []Disk {
	adopted := slices.Clone(disks)
	p, _ = withoutUsedRequest(p, disks)
	for i, d := range disks {
		if !p.Adopt || !adopts(p, d, disks) {
			continue
		}
		t := table{d.record.tableID(p.Owner), slices.Clone(d.present.partitions)}
		for _, other := range d.others {
			at := slices.IndexFunc(t.partitions, func(part Partition) bool { return part.Number == other.Number })
			t.partitions[at] = other
		}
		adopted[i].classify(p.Owner, t, d.whole)
	}
	return adopted
}

// adopts reports whether an adoption takes a disk. It leaves a disk that competes with the preserved data of the node, because no later
// request could tell the two copies apart.
func adopts(p plan.Disks, d Disk, disks []Disk) bool {
	hasMarks := d.others != nil || d.Partitions != nil
	isPreserved := func(own Partition) bool { return own.label().state == stateKeep && !erases(p, own.ID) }
	return hasMarks && matchesAny(p.Sets, d) && !slices.ContainsFunc(rivals(d, disks), isPreserved)
}

// rivals returns the complete partitions of the node for whose mount points a disk has different file systems of another owner.
func rivals(d Disk, disks []Disk) (all []Partition) {
	for _, other := range d.others {
		for _, disk := range disks {
			for _, own := range disk.Partitions {
				areComplete := own.label().state != stateNew && other.label().state != stateNew
				if areComplete && own.ID.sameKey(other.ID) && own.Content != other.Content {
					all = append(all, own)
				}
			}
		}
	}
	return all
}
