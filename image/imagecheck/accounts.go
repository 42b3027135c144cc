package imagecheck

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/clustervision/luna/plan"
)

// IDs returns the first [plan.MaxImageIDs] IDs in /etc/passwd or /etc/group of an image directory, by name. The result is nil if the file cannot be read.
func IDs(root, file string) map[string]int {
	ids, _ := imageDir(root).ids(file)
	return ids
}

func (t imageDir) ids(file string) (ids map[string]int, complete bool) {
	for line := range strings.Lines(t.read(file)) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) < 3 || len(fields[0]) > 255 {
			continue
		}
		if len(ids) == plan.MaxImageIDs {
			return ids, false
		}
		if id, err := strconv.Atoi(fields[2]); err == nil {
			if ids == nil {
				ids = map[string]int{}
			}
			ids[fields[0]] = id
		}
	}
	return ids, true
}

func (c checker) manyIDs() string {
	var long []string
	for _, file := range []string{"/etc/passwd", "/etc/group"} {
		if _, complete := c.imageDir.ids(file); !complete {
			long = append(long, file)
		}
	}
	if long == nil {
		return ""
	}
	return fmt.Sprintf("the heads compare accounts with only the first %d entries of %s: nodes report a conflict with a later entry at their boot or sync",
		plan.MaxImageIDs, strings.Join(long, " and "))
}
