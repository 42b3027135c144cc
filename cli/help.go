package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/terminal"
)

// This file prints --help. The help teaches one way to do each task, and lists the older ways at its end.

// helpWidth is the length of the lines of the help.
const helpWidth = 80

// tasks are the sections of luna --help. Commands without a section are listed under "Other commands".
var tasks = []struct{ title, commands string }{
	{"State and troubleshooting", "status why doctor boot events web"},
	{"Nodes", "node group lpower import"},
	{"Contents of nodes", "osimage lchroot file account netboot"},
	{"Networks and devices", "network address bmcsetup switch otherdev"},
	{"Heads and cluster", "cluster head credential join leave agent"},
	{"History and YAML files", "log undo diff export apply inventory"},
}

// Annotations of commands.
const (
	annotationOlder     = "older"     // the help teaches another command for the task
	annotationKeys      = "keys"      // the type of object whose fields the command takes as KEY=VALUE
	annotationSelects   = "selects"   // see selectsNodes
	annotationArguments = "arguments" // see arguments
)

func annotate(c *cobra.Command, key, value string) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[key] = value
}

// older marks a command that stays for scripts, and names the command that replaces it.
func older(c *cobra.Command, replacement string) *cobra.Command {
	annotate(c, annotationOlder, replacement)
	return c
}

func printHelp(c *cobra.Command, _ []string) {
	var b strings.Builder
	all := passages(description(c))
	for i, p := range all {
		if p.AsIs {
			b.WriteString(p.Text)
		} else {
			b.WriteString(strings.Join(wrapWords(p.Text, helpWidth), "\n") + "\n")
		}
		if leadsIn := !p.AsIs && i+1 < len(all) && all[i+1].AsIs; !leadsIn {
			b.WriteString("\n")
		}
	}
	fmt.Fprintf(&b, "Usage:\n  %s\n", c.UseLine())
	if c.HasExample() {
		fmt.Fprintf(&b, "\nExample:\n%s\n", c.Example)
	}
	writeCommands(&b, c)
	writeSection(&b, "Options", options(c))
	writeSection(&b, "Spellings of Luna 1.2, which still work", olderOptions(c))
	if c.HasParent() {
		var global []string
		c.InheritedFlags().VisitAll(func(f *pflag.Flag) { global = append(global, "--"+f.Name) })
		fmt.Fprintf(&b, "\nOptions of every command (see luna --help):\n  %s\n", strings.Join(global, ", "))
	}
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nRun \"%s --help\" for details.\n", c.UseLine())
	}
	fmt.Fprint(c.OutOrStdout(), b.String())
	if words := c.Flags().Args(); c.HasSubCommands() && len(words) > 0 && words[0] != "help" {
		fmt.Fprintf(c.ErrOrStderr(), "\n%s: %v\n", c.CommandPath(), chooseCommand(c, words))
	}
}

// description returns the long text of a command.
func description(c *cobra.Command) string {
	if c.Long == "" {
		return c.Short + "."
	}
	if selectsNodes(c) {
		return c.Long + aboutSelections
	}
	return c.Long
}

// writeCommands lists the subcommands. The tasks include hidden commands, which are separate programs.
func writeCommands(w io.Writer, c *cobra.Command) {
	remaining := slices.Clone(c.Commands())
	title := "Actions"
	if !c.HasParent() {
		title = "Other commands"
		for _, task := range tasks {
			var list []fact
			for name := range strings.FieldsSeq(task.commands) {
				if i := slices.IndexFunc(remaining, func(sub *cobra.Command) bool { return sub.Name() == name }); i >= 0 {
					list = append(list, commandText(remaining[i]))
					remaining = slices.Delete(remaining, i, i+1)
				}
			}
			writeSection(w, task.title, list)
		}
	}
	var taught, replaced []fact
	for _, sub := range remaining {
		if replacement := sub.Annotations[annotationOlder]; replacement != "" {
			replaced = append(replaced, fact{commandText(sub).Name, "use " + replacement})
		} else if !sub.Hidden {
			taught = append(taught, commandText(sub))
		}
	}
	writeSection(w, title, taught)
	writeSection(w, "Spellings of Luna 1.2 and 2.0, which still work", replaced)
}

func commandText(c *cobra.Command) fact {
	return fact{fmt.Sprintf("%-*s", c.NamePadding(), c.Name()), c.Short}
}

func writeSection(w io.Writer, title string, facts []fact) {
	if len(facts) > 0 {
		fmt.Fprintf(w, "\n%s:\n%s", title, columns(facts))
	}
}

// fact is a command, an option, a key, a variable or a file with its description.
type fact struct{ Name, Meaning string }

// columns returns the facts as two columns. A long name has a line of its own.
func columns(facts []fact) string {
	const longest = 26
	width := 4
	for _, f := range facts {
		if len(f.Name) <= longest {
			width = max(width, len(f.Name))
		}
	}
	var b strings.Builder
	for _, f := range facts {
		name := f.Name
		if len(name) > width {
			fmt.Fprintf(&b, "  %s\n", name)
			name = ""
		}
		for _, line := range wrapWords(f.Meaning, helpWidth-width-4) {
			fmt.Fprintf(&b, "  %-*s  %s\n", width, name, line)
			name = ""
		}
	}
	return b.String()
}

// wrapWords fills lines with the words of a text. Unlike [terminal.WrapLine], it never splits a word, which may be an example.
func wrapWords(text string, room int) (lines []string) {
	for words := strings.Fields(text); len(words) > 0; {
		count, width := 1, terminal.Width(words[0])
		for ; count < len(words); count++ {
			width += 1 + terminal.Width(words[count])
			if width > room {
				break
			}
		}
		lines = append(lines, strings.Join(words[:count], " "))
		words = words[count:]
	}
	return lines
}

// options returns the options that the help teaches. Options that set fields are left out, because the keys describe them.
func options(c *cobra.Command) []fact {
	return optionTexts(c, func(f *pflag.Flag) bool { return !isOlderOption(c, f) && !isKey(c, f) })
}

// olderOptions returns the options with which Luna 1.2 set fields.
func olderOptions(c *cobra.Command) []fact {
	return optionTexts(c, func(f *pflag.Flag) bool { return isOlderOption(c, f) })
}

// isKey reports whether an option does the same as a KEY=VALUE in the help of the command.
func isKey(c *cobra.Command, f *pflag.Flag) bool {
	_, setsField := f.Value.(fieldOption)
	return setsField && c.Annotations[annotationKeys] != ""
}

func isOlderOption(c *cobra.Command, f *pflag.Flag) bool {
	isOldObject := syntax12.Options[c.Annotations[annotationKeys]] != ""
	return isOldObject && !syntax12.IsModern(f)
}

func optionTexts(c *cobra.Command, wanted func(*pflag.Flag) bool) (all []fact) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		isOfCobra := f.Annotations[cobra.FlagSetByCobraAnnotation] != nil // --help and --version
		if !f.Hidden && !isOfCobra && wanted(f) {
			all = append(all, optionText(c, f))
		}
	})
	return all
}

// optionText returns the syntax and the description of an option.
func optionText(c *cobra.Command, f *pflag.Flag) fact {
	value, meaning := pflag.UnquoteUsage(f)
	if isKey(c, f) && slices.Contains(taughtKeys(nounOf(c)), f.Name) {
		meaning = "sets " + f.Name
	}
	form := "--" + syntax12.Hyphens(f.Name)
	if f.Shorthand != "" {
		form = "-" + f.Shorthand + ", " + form
	}
	switch {
	case value != "" && f.NoOptDefVal != "" && !syntax12.IsBool(f):
		form += " [" + value + "]"
	case value != "":
		form += " " + value
	}
	switch f.DefValue {
	case "", "false", "0", "[]", "0s":
	default:
		meaning += " (default " + f.DefValue + ")"
	}
	return fact{form, meaning}
}
