package inventory

import (
	"strings"
	"unicode"

	"github.com/clustervision/luna/plan/kernopts"
)

// maxKernopts is the largest size of the kernel options, in bytes. A kernel on x86 accepts 2047 bytes. The options
// of Luna need the difference.
const maxKernopts = 1700

// CheckKernopts returns an error if nodes cannot boot with the kernel options.
func CheckKernopts(image, opts string) error { return checkKernopts(tOSImage, image, opts) }

func checkKernopts(object, name, opts string) error {
	if strings.ContainsFunc(opts, isControl) {
		return invalid(object, name, "the kernel options must be one line without control characters")
	}
	if _, faults := SplitKernopts(opts); len(faults) > 0 {
		return invalid(object, name, "bad kernel option: %s", faults[0])
	}
	return nil
}

// KernoptsChange returns the kernel options that the patch adds and removes.
func (p Patch[T]) KernoptsChange() (added, removed string) {
	for _, l := range p.lists {
		switch {
		case p.table().fields[l.field].Name != "kernopts":
		case l.remove:
			removed = kernopts.Join(removed, l.items.(string))
		default:
			added = kernopts.Join(added, l.items.(string))
		}
	}
	return added, removed
}

// isControl reports whether a kernel command line cannot contain the character.
func isControl(r rune) bool { return r != '\t' && unicode.IsControl(r) }

// SplitKernopts returns the valid kernel options as a line, and an error text for each option that prevents nodes
// from booting.
func SplitKernopts(opts string) (good string, faults []string) {
	var kept []string
	for _, word := range strings.FieldsFunc(opts, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
		if why := kernoptFault(word); why != "" {
			faults = append(faults, "'"+word+"': "+why)
			continue
		}
		kept = append(kept, word)
	}
	good = strings.Join(kept, " ")
	if len(faults) == 0 && !strings.ContainsFunc(opts, isControl) {
		good = opts // as it was written
	}
	if strings.Count(good, `"`)%2 != 0 {
		faults = append(faults, `'"': a quote is not closed, and the kernel would take all that follows for one option`)
		good = strings.ReplaceAll(good, `"`, "")
	}
	if len(good) > maxKernopts {
		faults = append(faults, "the options are too long: at most 1700 bytes are possible, because Luna adds options, and the kernel cuts off a command line of more than 2047 bytes")
		fitting := kernopts.Split(good[:maxKernopts+1] + "x") // the last option is incomplete, or only the x
		good = strings.Join(fitting[:len(fitting)-1], " ")
	}
	return good, faults
}

// isIPXESyntax reports whether iPXE would interpret a word of a command.
func isIPXESyntax(word string) bool {
	return word == "||" || word == "&&" || word == ";" || word[0] == '#' || strings.Contains(word, "${")
}

// kernoptFault returns the reason why a node cannot boot with the option, or "". dracut splits the command line at
// blanks and ignores quotes. The last value of a repeated option has priority.
func kernoptFault(word string) string {
	if isIPXESyntax(word) {
		return "iPXE, which passes the options on, would interpret it"
	}
	name, _, _ := strings.Cut(strings.Trim(word, `"'`), "=")
	switch {
	case name == "root":
		return "the installer needs root=luna, which Luna sets; the root of an installed disk is set in its boot loader"
	case name == "initrd":
		return "Luna sets the initrd"
	case name == "rdinit":
		return "it replaces the installer, which is started by the init of the initrd"
	case strings.HasPrefix(name, "luna.") && name != "luna.ctty":
		return "options that begin with 'luna.' are set by Luna for each node"
	}
	return ""
}
