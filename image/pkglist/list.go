// Package pkglist asks the dpkg-query and the rpm of an image directory for its packages, and defines the file that stores the answer.
package pkglist

import (
	"fmt"
	"slices"
	"strings"
)

// Package is an installed package. The version has the notation of the package manager, with the epoch.
type Package struct{ Name, Version, Arch string }

// List has the packages of an image directory. A name can occur with several architectures, and with several versions, as for kernels.
type List []Package

// Text returns the stored form, which all later releases must read: sorted lines with tabs between the fields.
func (l List) Text() string {
	lines := make([]string, len(l))
	for i, p := range l {
		lines[i] = p.Name + "\t" + p.Version + "\t" + p.Arch + "\n"
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}

// Parse reads the result of [List.Text].
func Parse(text string) (l List, _ error) {
	for line := range strings.Lines(text) {
		content, isComplete := strings.CutSuffix(line, "\n")
		fields := strings.Split(content, "\t")
		if !isComplete || len(fields) != 3 {
			return nil, notAPackage(line)
		}
		l = append(l, Package{Name: fields[0], Version: fields[1], Arch: fields[2]})
	}
	return l, nil
}

func notAPackage(line string) error { return fmt.Errorf("the line %.100q describes no package", line) }
