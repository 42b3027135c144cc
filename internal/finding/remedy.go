package finding

import (
	"maps"
	"regexp"
	"strings"

	"github.com/clustervision/luna/internal/shellword"
)

// Advice is a remedy with its traits: a command against a problem.
type Advice struct {
	Command string `json:"command"`
	Effect  string `json:"effect" doc:"the effect of the command in a few words"`
	Traits  Trait  `json:"-"`
}

// Trait is a property of a command that decides whether Luna advises it for a node, and with which warning.
type Trait uint8

// The traits. A command can have several.
const (
	Restarts      Trait = 1 << iota // the machine boots from the heads afterwards
	EndsLocalBoot                   // sets localboot=no
	Reinstalls                      // is luna node reinstall
	Erases                          // the effect already says what the command can erase
	StartsService                   // sets service=yes
	NeedsBMC
	OfImage    // concerns the osimage or the scripts, which a system on a disk no longer uses
	OfSettings // shows settings, or opens the image directory: touches no node, and publishes no version
)

// Try returns a remedy.
func Try(command, effect string, traits ...Trait) Advice {
	r := Advice{Command: command, Effect: effect}
	for _, t := range traits {
		r.Traits |= t
	}
	return r
}

// Has reports whether a remedy has any of the traits.
func (r Advice) Has(traits Trait) bool { return r.Traits&traits != 0 }

// Subjects are the values for the names in braces in the texts of a [Kind], such as {network}.
type Subjects map[string]string

// With returns a copy with a further value.
func (s Subjects) With(name, value string) Subjects {
	more := Subjects{}
	maps.Copy(more, s)
	more[name] = value
	return more
}

var (
	inBraces = regexp.MustCompile(`\{\w+\}`)
	// unquoted matches a value that a shell does not change.
	unquoted = regexp.MustCompile(`^[\w@%+=:,./\[\]-]*$`)
	// optionList matches several options that a shell does not change.
	optionList = regexp.MustCompile(`^( ?--[\w@+=,./-]+)+$`)
)

// Fill replaces the names in braces.
func (s Subjects) Fill(text string) string {
	return inBraces.ReplaceAllStringFunc(text, func(name string) string { return s[strings.Trim(name, "{}")] })
}

// Command replaces the names in braces with quoted values, because a machine or a switch can choose a value.
func (s Subjects) Command(text string) string {
	return inBraces.ReplaceAllStringFunc(text, func(name string) string {
		value := s[strings.Trim(name, "{}")]
		areOptions := name == "{options}" && optionList.MatchString(value)
		if areOptions || unquoted.MatchString(value) {
			return value
		}
		return shellword.Quote(value)
	})
}

// Remedies replaces the names in the braces of remedies.
func (s Subjects) Remedies(all []Advice) []Advice {
	filled := []Advice{}
	for _, r := range all {
		filled = append(filled, Advice{s.Command(r.Command), s.Fill(r.Effect), r.Traits})
	}
	return filled
}
