// Package finding describes the problems of a cluster as values, for the status, luna doctor, luna why and the web page. The text
// of a warning is only for people. Decisions use its code and its subjects.
package finding

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Warning is a problem of the heads, or of a setting.
type Warning struct {
	Code     string            `json:"code" doc:"kind of the problem. A code never changes"`
	Subjects map[string]string `json:"subjects,omitempty" doc:"what the problem is about, such as a network or an address"`
	Heads    []string          `json:"heads,omitempty" doc:"the heads that report the problem"`
	Text     string            `json:"text" doc:"description for people, which a later release may reword"`
	Remedies []Advice          `json:"remedies,omitempty" doc:"commands to type, the best first"`
}

// New returns a warning whose text says everything. A problem with further advice is a [Kind].
func New(code, text string, subjects Subjects) Warning {
	return Warning{Code: code, Subjects: subjects, Text: text}
}

// Each returns a warning with the same code for each text.
func Each(code string, texts ...string) (all []Warning) {
	for _, text := range texts {
		all = append(all, New(code, text, nil))
	}
	return all
}

// beforeCommand separates the text of a warning from the command at its end.
const beforeCommand = ": "

// EndingWith returns a warning whose text ends with a command against the problem.
func EndingWith(w Warning, command string, traits ...Trait) Warning {
	w.Text += beforeCommand + command
	w.Remedies = []Advice{Try(command, "", traits...)}
	return w
}

// From returns the warning as a head reports it.
func From(head string, w Warning) Warning {
	w.Heads = []string{head}
	if k, known := KindOf(w.Code); known && k.isOfHead {
		subjects := Subjects(w.Subjects).With("head", head)
		w.Subjects = subjects
		w.Remedies = subjects.Remedies(k.Remedies)
	}
	return w
}

// String returns the text after the names of the heads.
func (w Warning) String() string {
	if len(w.Heads) == 0 {
		return w.Text
	}
	return strings.Join(w.Heads, ", ") + ": " + w.Text
}

// Summary is String without the command at the end, for a list that shows the remedies apart.
func Summary(w Warning) string {
	if len(w.Remedies) == 0 {
		return w.String()
	}
	return strings.TrimSuffix(w.String(), beforeCommand+w.Remedies[0].Command)
}

// Texts returns the warnings as the strings of the API: one for each head that reports a warning.
func Texts(all []Warning) []string {
	texts := []string{}
	for _, w := range all {
		if len(w.Heads) == 0 {
			texts = append(texts, w.Text)
		}
		for _, head := range w.Heads {
			texts = append(texts, head+": "+w.Text)
		}
	}
	return texts
}

// Sorted sorts warnings by their texts, and returns them.
func Sorted(all []Warning) []Warning {
	slices.SortFunc(all, func(a, b Warning) int { return strings.Compare(a.Text, b.Text) })
	return all
}

// Fold joins the warnings that several heads report about the same problem. The first one keeps its text.
func Fold(all []Warning) (folded []Warning) {
	places := map[string]int{}
	for _, w := range all {
		key := fmt.Sprint(w.Code, w.Subjects)
		if _, known := KindOf(w.Code); !known {
			key += w.Text // the subjects may be incomplete
		}
		at, isRepeated := places[key]
		if !isRepeated || len(w.Heads) == 0 {
			places[key] = len(folded)
			folded = append(folded, w)
			continue
		}
		folded[at].Heads = slices.Compact(slices.Concat(folded[at].Heads, w.Heads))
	}
	return folded
}

// kindError is an error that is also a warning.
type kindError struct {
	error
	kind     *Kind
	subjects Subjects
}

func (e kindError) Unwrap() error { return e.error }

// OfError returns the warning for an error of a head. about names the part of the head that has the error.
func OfError(about string, err error) Warning {
	text := about + ": " + err.Error()
	subjects := Subjects{"about": about}
	if e, hasKind := errors.AsType[kindError](err); hasKind {
		maps.Copy(subjects, e.subjects)
		return e.kind.New(text, subjects)
	}
	if strings.Contains(text, "no space left on device") { // ENOSPC, also from a library that does not wrap its errors
		return HeadDisk.New(text, subjects)
	}
	return New("head-error", text, subjects)
}
