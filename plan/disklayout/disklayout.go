// Package disklayout reads the field disks of a group: a YAML document that docs/reference/disks.md describes.
package disklayout

import (
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/plan"
)

// Limits of a document.
const (
	MaxSets       = 16
	MaxPartitions = 32 // of a set
	MaxDisks      = 64 // of a set with a number
)

// Parse returns the sets of a document. An error begins with the line.
func Parse(text string) ([]plan.DiskSet, error) {
	var doc, second yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(textfile.Plain(text)))
	if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("%s. The fault can be in a later line: indent with blanks, and put quotes around a value with * or [", strings.TrimPrefix(err.Error(), "yaml: "))
	}
	if top := doc.Content[0]; top.Kind == yaml.ScalarNode {
		return nil, at(top, "a set of disks needs keys with values. To read the layout from a file, write disks=@FILE")
	}
	if err := decoder.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, errors.New("the text has several YAML documents: write one list, without ---")
	}
	entries := listOf(doc.Content[0])
	if len(entries) > MaxSets {
		return nil, at(entries[MaxSets], "at most %d sets of disks are possible", MaxSets)
	}
	p := parser{mounts: map[string]*yaml.Node{}}
	var sets []plan.DiskSet
	for _, entry := range entries {
		s, err := p.set(entry)
		if err != nil {
			return nil, err
		}
		if s.TakesRest() && slices.ContainsFunc(sets, plan.DiskSet.TakesRest) {
			return nil, at(entry, "an earlier set also takes all remaining disks: give one of the sets a match, or a number as its count")
		}
		sets = append(sets, s)
	}
	return sets, nil
}

// WithRoot adds the default set for the root file system, unless a set has the root. The default set comes last, so it gets the
// disk that no other set selects.
func WithRoot(sets []plan.DiskSet) []plan.DiskSet {
	if slices.ContainsFunc(sets, plan.DiskSet.HasRoot) {
		return sets
	}
	return append(slices.Clone(sets), plan.DiskSet{Count: 1, Volumes: []plan.Volume{{Mount: "/", FileSystem: defaultFileSystem}}})
}

const defaultFileSystem = "ext4"

// parser has the places of the mount points that the document has used so far.
type parser struct{ mounts map[string]*yaml.Node }

func (p parser) set(n *yaml.Node) (s plan.DiskSet, err error) {
	var raid string
	partitions := []*yaml.Node{{Kind: yaml.MappingNode, Line: n.Line, Content: []*yaml.Node{{Value: "mount"}, {Kind: yaml.ScalarNode, Line: n.Line, Value: "/"}}}}
	s.Count = -1
	err = fields(n, "a set of disks", []field{
		{"match", func(v *yaml.Node) error { return match(v, &s.Match) }},
		{"count", scalar(&s.Count, parseCount)},
		{"raid", scalar(&raid, parseRAID)},
		{"partitions", func(v *yaml.Node) error { partitions = listOf(v); return nil }},
	})
	if err != nil {
		return s, err
	}
	if len(partitions) == 0 || len(partitions) > MaxPartitions {
		return s, at(n, "a set needs 1 to %d partitions", MaxPartitions)
	}
	percent := 0
	hasRest := false
	for _, node := range partitions {
		v, err := p.volume(node, raid)
		isRest := v.Size == 0 && v.Percent == 0
		percent += v.Percent
		switch {
		case err != nil:
			return s, err
		case isRest && hasRest:
			return s, at(node, "only one partition can take the remaining space: give this partition a size")
		case s.Match.MaxSize > 0 && v.Size > s.Match.MaxSize:
			return s, at(node, "the partition is larger than max_size")
		case percent > 100 || percent == 100 && len(partitions) > 1 && (hasRest || isRest):
			return s, at(node, "the partitions need more than 100%% of the disk")
		}
		hasRest = hasRest || isRest
		s.Volumes = append(s.Volumes, v)
	}
	if s.Count < 0 {
		s.Count = 1
		if slices.ContainsFunc(s.Volumes, func(v plan.Volume) bool { return v.RAID != "" }) {
			s.Count = 2
		}
	}
	for i, v := range s.Volumes {
		switch {
		case s.Count == 1 && v.RAID != "":
			return s, at(partitions[i], "RAID needs several disks, but the count is 1")
		case s.Count != 1 && v.RAID == "" && v.FileSystem != plan.Swap:
			return s, at(partitions[i], "%s is on several disks: add raid: 0 or raid: 1", v.Mount)
		case v.Mount == "/boot" && !s.HasRoot():
			return s, at(partitions[i], "/boot must be in the same set as /")
		}
	}
	return s, nil
}

func (p parser) volume(n *yaml.Node, raid string) (plan.Volume, error) {
	v := plan.Volume{FileSystem: defaultFileSystem, RAID: raid}
	err := fields(n, "a partition", []field{
		{"mount", scalar(&v.Mount, parseMount)},
		{"size", func(n *yaml.Node) error {
			if strings.HasSuffix(n.Value, "%") {
				return scalar(&v.Percent, parsePercent)(n)
			}
			return scalar(&v.Size, parseSize)(n)
		}},
		{"filesystem", scalar(&v.FileSystem, oneOf("ext4", "xfs", plan.Swap))},
		{"raid", scalar(&v.RAID, parseRAID)},
		{"options", scalar(&v.Options, like(`^[\w.:=/@+-]+(,[\w.:=/@+-]+)*$`, "mount options with commas, such as noatime,nodev"))},
		{"mode", scalar(&v.Mode, like(`^[0-7]{3,4}$`, "octal permissions, such as 1777"))},
		{"keep", scalar(&v.Preserve, parseBool)},
	})
	isSwap := v.FileSystem == plan.Swap
	switch {
	case err != nil:
		return v, err
	case isSwap && (v.Mount != "" || v.Preserve || v.Mode != ""):
		return v, at(n, "swap has no mount, mode or keep")
	case isSwap:
		return v, nil
	case v.Mount == "":
		return v, at(n, "a partition needs a mount, or filesystem: swap")
	case p.mounts[v.Mount] != nil:
		return v, at(n, "line %d has the mount %s, too. A set without partitions has the mount /", p.mounts[v.Mount].Line, v.Mount)
	case v.Preserve && slices.Contains([]string{"/", "/boot", "/usr"}, v.Mount):
		return v, at(n, "%s cannot be preserved, because each installation writes the image to it", v.Mount)
	}
	p.mounts[v.Mount] = n
	return v, nil
}

func match(n *yaml.Node, m *plan.DiskMatch) error {
	err := fields(n, "match", []field{
		{"min_size", scalar(&m.MinSize, parseSize)},
		{"max_size", scalar(&m.MaxSize, parseSize)},
		{"rotational", func(v *yaml.Node) error { m.Rotational = new(bool); return scalar(m.Rotational, parseBool)(v) }},
		{"transport", list(&m.Transport, oneOf(slices.Concat(plan.LocalTransports, plan.OtherTransports)...))},
		{"model", list(&m.Model, parsePattern)},
		{"serial", list(&m.Serial, parsePattern)},
		{"wwn", list(&m.WWN, parsePattern)},
		{"path", list(&m.Path, parsePath)},
	})
	if err == nil && m.MaxSize > 0 && m.MinSize > m.MaxSize {
		return at(n, "min_size is larger than max_size")
	}
	return err
}

func parseCount(text string) (int, error) {
	if text == "all" {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > MaxDisks {
		return 0, fmt.Errorf("write a number from 1 to %d, or all", MaxDisks)
	}
	return n, nil
}

func parseRAID(text string) (string, error) {
	level, ok := map[string]string{"0": plan.RAID0, "1": plan.RAID1, "none": ""}[strings.TrimPrefix(text, "raid")]
	if !ok {
		return "", errors.New("write 0, 1 or none. Other levels need a partscript")
	}
	return level, nil
}

func parseBool(text string) (bool, error) {
	value, ok := map[string]bool{"true": true, "yes": true, "false": false, "no": false}[strings.ToLower(text)]
	if !ok {
		return false, errors.New("write true or false")
	}
	return value, nil
}

func parsePercent(text string) (int, error) {
	n, err := strconv.Atoi(strings.TrimSuffix(text, "%"))
	if err != nil || n < 1 || n > 100 {
		return 0, errors.New("write a whole number from 1% to 100%")
	}
	return n, nil
}

var sizeRE = regexp.MustCompile(`^(\d{1,7}(?:\.\d{1,3})?) ?([MGT])(B|IB|)$`)

// parseSize reads a size. As in the tools of Linux, only units such as GB are decimal.
func parseSize(text string) (int64, error) {
	m := sizeRE.FindStringSubmatch(strings.ToUpper(text))
	if m == nil {
		return 0, errors.New("write a size with a unit, such as 512M, 50G or 1.92TB")
	}
	size, _ := strconv.ParseFloat(m[1], 64) // the pattern has checked the number
	base := map[bool]float64{true: 1000, false: 1024}[m[3] == "B"]
	for range strings.Index("MGT", m[2]) + 2 {
		size *= base
	}
	if size < 1<<20 || size > 1<<60 {
		return 0, errors.New("a size is at least 1M, and at most 1048576T")
	}
	return int64(size), nil
}

var pathRE = regexp.MustCompile(`^/[\w./@+-]*$`)

func isPath(text string) bool { return len(text) <= len("/")+200 && pathRE.MatchString(text) }

func parseMount(text string) (string, error) {
	if !isPath(text) {
		return "", errors.New("write an absolute path with letters, digits and the characters . _ - + @")
	}
	text = path.Clean(text)
	for _, dir := range []string{"/boot/", "/etc", "/dev", "/proc", "/sys", "/run", "/bin", "/sbin", "/lib", "/lib64"} {
		if text == dir || strings.HasPrefix(text, path.Clean(dir)+"/") {
			return "", errors.New("the directory belongs to the system or to the boot loader. Luna adds /boot/efi itself")
		}
	}
	return text, nil
}

func parsePattern(text string) (string, error) {
	if _, err := path.Match(text, ""); err != nil || text == "" {
		return "", errors.New("write a text, or a pattern with *, ? and [...]")
	}
	return text, nil
}

var kernelName = regexp.MustCompile(`^(/|sd[a-z*?[]|vd[a-z*?[]|nvme[\d*?[])`)

func parsePath(text string) (string, error) {
	text = strings.TrimPrefix(text, "/dev/disk/by-path/")
	if kernelName.MatchString(text) {
		return "", errors.New("write a name from /dev/disk/by-path, because the names of the kernel change between boots")
	}
	return parsePattern(text)
}

func oneOf(choices ...string) func(string) (string, error) {
	return func(text string) (string, error) {
		text = strings.ToLower(text)
		if !slices.Contains(choices, text) {
			return "", errors.New("write one of " + strings.Join(choices, ", "))
		}
		return text, nil
	}
}

func like(pattern, what string) func(string) (string, error) {
	return func(text string) (string, error) {
		if ok, _ := regexp.MatchString(pattern, text); !ok {
			return "", errors.New("write " + what)
		}
		return text, nil
	}
}

// IsMount reports whether a text is a mount point in the form that Parse returns.
func IsMount(text string) bool { return isPath(text) && path.Clean(text) == text }
