// Package settings has all rules about stored settings: see rules.go.
//
// One list serves two purposes. `luna cluster status` shows the list. A head also compares the lists before and after
// each command, and refuses the command or warns. So a value from an earlier release stays, and blocks no other change.
// The state machine does not use the rules, so they need no format.
package settings

import (
	"strings"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

// fault is a setting that cannot work, or has not the expected effect.
type fault struct {
	object, name string // of the object with the setting
	text         string // with the remedy
	key          string // identifies the fault, also after a rename
	severity
	meaning *meaning // nil until list gives the fault the name of its rule
}

// meaning is what programs know about a fault.
type meaning struct {
	code     string
	subjects finding.Subjects
}

// as returns the meaning of a fault for which luna why has further advice.
func as(k *finding.Kind, subjects finding.Subjects) *meaning { return &meaning{k.Code, subjects} }

// step returns a missing step of a setup. No command is refused for it.
func step(s severity, text string, m *meaning) []fault {
	return []fault{{text: text, key: text, severity: s, meaning: m}}
}

// alwaysNew is the key of a message about the check itself. Each command with such a check gets the message.
const alwaysNew = "\x00new"

// severity is the answer to a command that adds a fault.
type severity int

const (
	advice       severity = iota // a warning. The setting may be intended, so the status does not count it as a problem
	warning                      // a warning, and a problem in the status
	refuseNew                    // a refusal, unless an export brings the object: an earlier release may have accepted the setting
	fatal                        // refuseNew, but also for an undo, a promotion and each other command: nodes would not boot, or would lack a file
	refuseAlways                 // a refusal, also of an export
)

// refuseIf returns the severity of a fault that two settings cause together. A command that enters the faulty setting is
// refused. A change of the other setting may be the first of two steps, and gets a warning.
func refuseIf(isEntered bool) severity {
	if isEntered {
		return refuseNew
	}
	return warning
}

// fatalIf returns the severity of a fault that stops boots or templates. Where nothing has worked yet, the change may be a step of a setup.
func fatalIf(hasWorked bool) severity {
	if hasWorked {
		return fatal
	}
	return warning
}

// names stands for the name of the object in the text of a fault. Faults with the same text share a message with a hostlist.
const names = "\x00names\x00"

// plain returns a fault for each text that is not empty. No command is refused for such a fault.
func plain(s severity, texts ...string) (all []fault) {
	for _, text := range texts {
		if text != "" {
			all = append(all, fault{text: text, key: text, severity: s})
		}
	}
	return all
}

// The largest numbers of messages.
const (
	maxListed   = 100
	maxWarnings = 5
)

// fold returns a warning for each text of the faults. remedy ends the warning about the faults beyond the limit.
func fold(all []fault, most int, remedy string) (warnings []finding.Warning) {
	var first []fault
	objects := map[string][]string{}
	for _, f := range all {
		if objects[f.text] == nil {
			first = append(first, f)
		}
		objects[f.text] = append(objects[f.text], f.name)
	}
	for _, f := range first[:min(len(first), most)] {
		warnings = append(warnings, f.warning(hostlist.Compress(objects[f.text])))
	}
	if len(first) > most {
		more := plural.Count(len(first)-most, "more setting or name has a fault", "more settings or names have faults")
		warnings = append(warnings, finding.New("more-faults", more+": "+remedy, nil))
	}
	return warnings
}

// warning returns the warning about the objects that share the text of a fault.
func (f fault) warning(hostlist string) finding.Warning {
	text := strings.ReplaceAll(f.text, names, hostlist)
	if f.meaning == nil {
		return finding.Warning{Text: text}
	}
	if k, known := finding.KindOf(f.meaning.code); known {
		return k.New(text, f.meaning.subjects)
	}
	w := finding.New(f.meaning.code, text, nil)
	if f.object != "" {
		w.Subjects = finding.Subjects{f.object: hostlist}
	}
	return w
}

func texts(all []fault, most int, remedy string) []string {
	if len(all) == 0 {
		return nil
	}
	return finding.Texts(fold(all, most, remedy))
}

// split separates the problems from the advice.
func split(all []fault) (problems, advised []fault) {
	for _, f := range all {
		if f.severity == advice {
			advised = append(advised, f)
		} else {
			problems = append(problems, f)
		}
	}
	return problems, advised
}
