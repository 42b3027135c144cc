package syntax12

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// aliases maps spellings that are not a prefix of the option to option names. The first name that
// the command supports is used.
var aliases = map[string][]string{
	"--nn": {"newname", "rename"},
	"--sn": {"setnet"}, "--dn": {"delnet"},
	"--network": {"setnet"}, "-N": {"setnet"}, // the same name as in group add
	"--sb": {"setupbmc"}, "--sv": {"service"},
	"--bn": {"bmcnetwork"}, "-bn": {"bmcnetwork"},
	"--ti": {"torrent_if"}, "-ti": {"torrent_if"},
	"--prefix": {"nodeprefix"}, "--digits": {"nodedigits"},
	"--bmcip": {"interface"},
}

// outputOr has the commands where -o has an old meaning from Luna 1.2. Before a format -o means
// --output, otherwise the old option.
var outputOr = map[string]string{
	"luna osimage show": "kernopts",
	"luna group show":   "osimage",
	"luna osimage set":  "kernopts",
	"luna group set":    "osimage",
	"luna switch set":   "oid",
}

// translator rewrites a command line.
type translator struct {
	cmd   *cobra.Command // the command of the words so far
	in    []string       // remaining words
	out   []string
	named bool // the words so far have a NAME
}

// Translate rewrites a command line and returns the command as far as the words identify a
// command. Unknown words stay unchanged, and cobra reports the error.
func Translate(root *cobra.Command, args []string) (*cobra.Command, []string, error) {
	root.InitDefaultVersionFlag()
	if isCompletion(args) {
		return root, translateCompletion(root, args), nil
	}
	t := &translator{cmd: root, in: args}
	for {
		tok, ok := t.next()
		if !ok {
			return t.cmd, t.out, nil
		}
		var err error
		switch {
		case tok == "--":
			return t.cmd, append(append(t.out, tok), t.in...), nil
		case strings.HasPrefix(tok, "--"):
			err = t.long(tok)
		case len(tok) > 1 && tok[0] == '-':
			err = t.short(tok)
		case t.cmd.HasSubCommands():
			i := slices.IndexFunc(t.cmd.Commands(), func(c *cobra.Command) bool { return c.Name() == tok || c.HasAlias(tok) })
			t.out = append(t.out, tok)
			if i < 0 { // a command of cobra, or an unknown command
				return t.cmd, append(t.out, t.in...), nil
			}
			t.cmd = t.cmd.Commands()[i]
		case t.cmd.Annotations[AnnotationRuns] != "": // the remaining words belong to a different program
			return t.cmd, append(append(t.out, tok), t.in...), nil
		default:
			t.named = t.named || !strings.Contains(tok, "=")
			t.out = append(t.out, tok)
		}
		if err != nil {
			return t.cmd, nil, err
		}
	}
}

func (t *translator) next() (tok string, ok bool) {
	if len(t.in) == 0 {
		return "", false
	}
	tok, t.in = t.in[0], t.in[1:]
	return tok, true
}

// long rewrites --option, --option=value or a unique prefix of a long option.
func (t *translator) long(tok string) error {
	name, value, has := strings.Cut(tok, "=")
	f, err := t.option(name)
	switch {
	case err != nil:
		return err
	case f == nil, name == "--bmcip" && !isPair(f):
		t.out = append(t.out, tok)
		return nil
	case name == "--bmcip":
		if !has {
			value, _ = t.next()
		}
		value, has = "BMC="+value, true
	}
	return t.emit(f, value, has)
}

// option returns the option for a name, an alias or a unique prefix. The result is nil for an
// unknown option.
func (t *translator) option(spelling string) (*pflag.Flag, error) {
	t.cmd.InitDefaultHelpFlag()
	local, inherited := t.cmd.LocalFlags(), t.cmd.InheritedFlags()
	name := strings.TrimPrefix(spelling, "--")
	for _, exact := range []string{name, Hyphens(name), strings.ReplaceAll(name, "-", "_")} {
		if f := cmp.Or(local.Lookup(exact), inherited.Lookup(exact)); f != nil {
			return f, nil
		}
	}
	for _, known := range aliases[spelling] {
		if f := local.Lookup(known); f != nil {
			return f, nil
		}
	}
	var old, all []*pflag.Flag
	local.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && strings.HasPrefix(Hyphens(f.Name), Hyphens(name)) {
			all = append(all, f)
			if !IsModern(f) {
				old = append(old, f)
			}
		}
	})
	if len(old) > 0 {
		all = old
	} else {
		inherited.VisitAll(func(f *pflag.Flag) {
			if strings.HasPrefix(Hyphens(f.Name), Hyphens(name)) {
				all = append(all, f)
			}
		})
	}
	switch len(all) {
	case 0:
		return nil, nil
	case 1:
		return all[0], nil
	}
	var names []string
	for _, f := range all {
		names = append(names, "--"+f.Name)
	}
	return nil, fmt.Errorf("ambiguous option: %s could match %s", spelling, strings.Join(names, ", "))
}

// short rewrites -o, -o value, -ovalue and combined options without value, for example -eA.
func (t *translator) short(tok string) error {
	if name, value, has := strings.Cut(tok, "="); aliases[name] != nil {
		if f, err := t.option(name); err != nil {
			return err
		} else if f != nil {
			return t.emit(f, value, has)
		}
	}
	for i := 1; i < len(tok); i++ {
		f := t.shorthand(tok[i : i+1])
		if f == nil {
			t.out = append(t.out, "-"+tok[i:])
			return nil
		}
		rest := strings.TrimPrefix(tok[i+1:], "=")
		if old, ok := outputOr[t.cmd.CommandPath()]; ok && tok[i] == 'o' {
			f = t.outputOr(old, rest)
		}
		isCombined := isText(f) && rest != ""
		if isCombined {
			t.out = append(t.out, "--"+f.Name)
			continue
		}
		if !IsBool(f) {
			return t.emit(f, rest, rest != "")
		}
		if err := t.emit(f, "", false); err != nil {
			return err
		}
	}
	return nil
}

func (t *translator) shorthand(letter string) *pflag.Flag {
	t.cmd.InitDefaultHelpFlag()
	if f := t.cmd.LocalFlags().ShorthandLookup(letter); f != nil {
		return f
	}
	if letter == "o" { // the global option has no letter, because some commands need -o for other purposes
		return t.cmd.Flag("output")
	}
	return t.cmd.InheritedFlags().ShorthandLookup(letter)
}

// outputOr returns --output if a format follows, and otherwise the old option. An object can have the name of a format.
func (t *translator) outputOr(old, glued string) *pflag.Flag {
	output := t.cmd.Flag("output")
	isFormat := slices.Contains(strings.Split(output.Value.Type(), "|"), t.peek(glued))
	isName := !t.named && glued == "" && len(t.in) == 1
	if isFormat && !isName {
		return output
	}
	return t.cmd.Flag(old)
}

// textFollows reports whether the next word is the value of an option such as --comment. In Luna 1.2, these options took no value,
// so NAME can follow them, and KEY=VALUE in a command without NAME.
func (t *translator) textFollows() bool {
	if t.cmd.Name() != "change" {
		return true
	}
	if takesName := t.cmd.Flag("name") != nil; takesName {
		return t.named
	}
	return !strings.Contains(t.peek(""), "=")
}

// peek returns the value that follows an option, without consuming the next word. glued is the
// value in the same word as the option.
func (t *translator) peek(glued string) string {
	if glued == "" && len(t.in) > 0 {
		return t.in[0]
	}
	return glued
}

// emit appends the option in the form for cobra. If has is false, emit takes the value from the
// next word.
func (t *translator) emit(f *pflag.Flag, value string, has bool) error {
	option := "--" + f.Name
	t.named = t.named || f.Name == "name"
	if !has {
		switch {
		case IsBool(f), isText(f) && !t.textFollows():
			t.out = append(t.out, option)
			return nil
		case f.NoOptDefVal != "" && (len(t.in) == 0 || strings.HasPrefix(t.in[0], "-")):
			t.out = append(t.out, option)
			return nil
		}
		if value, has = t.next(); !has {
			t.out = append(t.out, option)
			return nil
		}
	}
	// Luna 1.2 writes node change -i IF IP, and the command tree expects -i IF=IP.
	if isPair(f) && !strings.Contains(value, "=") {
		ip, ok := t.next()
		if !ok {
			return fmt.Errorf("argument --%s/-%s: expected an interface and an address", f.Name, f.Shorthand)
		}
		value += "=" + ip
	}
	t.out = append(t.out, option+"="+value)
	return nil
}

// IsBool reports whether an option takes no value.
func IsBool(f *pflag.Flag) bool { return f.Value.Type() == "bool" }

// TextType is the type of an option for a long text. Without a value, the text comes from stdin or an editor.
const TextType = "TEXT"

func isText(f *pflag.Flag) bool { return f.Value.Type() == TextType && f.NoOptDefVal != "" }

// Hyphens returns the name of an option as the help writes it. Luna 1.2 had underscores, which also work.
func Hyphens(name string) string { return strings.ReplaceAll(name, "_", "-") }

// PairType is the type of an option with two values: an interface and an address.
const PairType = "IF IP"

func isPair(f *pflag.Flag) bool {
	return f.Value.Type() == PairType
}

// AnnotationRuns marks a command that starts another program. Arguments after the first belong to
// the started program.
const AnnotationRuns = "runs"
