// Package problem describes the faults that do not stop a boot, and decides which of them make the boot unhealthy. The text of a
// problem is only for people. Decisions use its kind and its subject.
package problem

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// Kind is the part of a node that has a problem. The heads store kinds, so a value never changes.
type Kind string

// The kinds. A comment names the subject, if the kind has one.
const (
	File           Kind = "file"      // the path
	Template       Kind = "template"  // the path of a file that the head cannot render
	Account        Kind = "account"   // the name
	Home           Kind = "home"      // the user, or the path of a former home
	Keys           Kind = "keys"      // the user, or the path of a former key file
	Reload         Kind = "reload"    // the command
	Setup          Kind = "setup"     // of files and accounts as a whole
	Command        Kind = "command"   // see OfCommand
	Interface      Kind = "interface" // see OfInterface
	MaskedNetwork  Kind = "masked-network"
	TimeServers    Kind = "time-servers"
	CompressedRoot Kind = "compressed-root"
	SELinux        Kind = "selinux" // InKernel or InLabels
	FIPS           Kind = "fips"
	More           Kind = "more"    // the end of a shortened list: the script if any, and the number of hidden problems
	Unknown        Kind = "unknown" // the whole text

	BMC          Kind = "bmc"
	Card         Kind = "card" // the name of the missing interface
	Torrent      Kind = "torrent"
	Microcode    Kind = "microcode"
	Disks        Kind = "disks"
	BootLoader   Kind = "boot-loader"
	Localhost    Kind = "localhost"
	OldInstaller Kind = "old-installer" // only in boots that earlier releases have stored
)

// The subjects of the kind SELinux.
const (
	InKernel = "kernel"
	InLabels = "labels"
)

// IsUnhealthy reports whether a problem fails a canary and luna osimage test. It does if the running system lacks something that
// the settings or the image demand. A kind of a later release counts, because nothing shows that it is harmless.
func (k Kind) IsUnhealthy() bool {
	switch k {
	case BMC, Card, Torrent, Microcode, Disks: // depend on the machine and its cables
		return false
	case BootLoader, Localhost, OldInstaller: // the running system may lack nothing
		return false
	}
	return true
}

// IsOfSetup reports whether a problem is about files and accounts, which a sync can repair.
func (k Kind) IsOfSetup() bool {
	return slices.Contains([]Kind{File, Template, Account, Home, Keys, Reload, Setup}, k)
}

// Topic is what a problem is about. It stays the same if the wording or a line number changes.
type Topic struct {
	Kind    Kind   `json:"kind"`
	Subject string `json:"subject,omitempty"`
}

// Problem is a fault that does not stop a boot.
type Problem struct {
	Topic
	Text string
}

// New returns a problem.
func New(kind Kind, subject, text string) Problem {
	return Problem{Topic{kind, subject}, text}
}

// partSeparator joins the parts of a subject.
const partSeparator = ": "

// OfCommand returns the problem of a failed command. The program is empty if it is not known.
func OfCommand(script, program, text string) Problem {
	return New(Command, script+partSeparator+program, text)
}

// Command returns the arguments of OfCommand, or empty names for another kind.
func (t Topic) Command() (script, program string) {
	if t.Kind != Command {
		return "", ""
	}
	script, program, _ = strings.Cut(t.Subject, partSeparator)
	return script, program
}

// OfInterface returns the problem of a setting that an interface does not get: the key of an option, or a line of the params.
func OfInterface(name, setting, text string) Problem {
	return New(Interface, name+partSeparator+setting, text)
}

// OfCard returns the problem of a configured interface that a node lacks.
func OfCard(name string, cards []string) Problem {
	const shown = 12
	if len(cards) > shown {
		cards = append(cards[:shown:shown], "...")
	}
	return New(Card, name, fmt.Sprintf("interface %s is missing: the node has only %s", name, strings.Join(cards, ", ")))
}

// OfMoreCommands returns the problem that stands for the further failed commands of a script.
func OfMoreCommands(script string, count int) Problem {
	text := fmt.Sprintf("%s: %d more commands failed, see the console of the node", script, count)
	return New(More, script+partSeparator+strconv.Itoa(count), text)
}

// Max is the number of problems that the heads keep of a report.
const Max = 50

// Limit returns the first n problems, and one more that counts the others.
func Limit(all []Problem, n int) []Problem {
	more := len(all) - n
	if more <= 0 {
		return all
	}
	return append(all[:n:n], New(More, strconv.Itoa(more), fmt.Sprintf("and %d more", more)))
}

// Split returns the two lists in which reports and statuses have their problems.
func Split(all []Problem) (texts []string, topics []Topic) {
	for _, p := range all {
		texts = append(texts, p.Text)
		topics = append(topics, p.Topic)
	}
	return texts, topics
}

// Join reverses Split. An older release has written no topics, so they come from its texts.
func Join(texts []string, topics []Topic) (all []Problem) {
	for i, text := range texts {
		if len(topics) == len(texts) {
			all = append(all, Problem{topics[i], text})
		} else {
			all = append(all, FromText(text))
		}
	}
	return all
}

// FromText returns the problem for a text without a topic. No other function reads the text of a problem.
func FromText(text string) Problem {
	if kind, subject := released.Problem(text); kind != "" {
		return New(Kind(kind), subject, text)
	}
	return New(Unknown, text, text)
}
