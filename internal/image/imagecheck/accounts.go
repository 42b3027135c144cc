package imagecheck

import (
	"strconv"
	"strings"
)

// maxIDs limits the result of IDs, because each version stores the result. Nodes check all further accounts themselves.
const maxIDs = 2000

// IDs returns the IDs in /etc/passwd or /etc/group of a tree, by name. The result is nil if the file cannot be read.
func IDs(root, file string) (ids map[string]int) {
	for line := range strings.Lines(tree(root).read(file)) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) < 3 || len(fields[0]) > 255 || len(ids) == maxIDs {
			continue
		}
		if id, err := strconv.Atoi(fields[2]); err == nil {
			if ids == nil {
				ids = map[string]int{}
			}
			ids[fields[0]] = id
		}
	}
	return ids
}
