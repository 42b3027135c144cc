package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/cli/spelling"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// explain rewrites the error for missing or duplicate objects in the plain style. The new text names all
// missing or duplicate objects of the hostlist and suggests similar names. Otherwise the text stays
// the same as in Luna 1.2, because scripts match the text.
func (s *session) explain(ctx context.Context, err error) {
	e, ok := errors.AsType[*inventory.Error](err)
	if !ok || !isPlain(s.cmd, s.cmd.ErrOrStderr()) {
		return
	}
	missing, exists := e.Text == released.NotFound(e.Object, e.Name), e.Text == released.Exists(e.Name)
	if advice, ok := strings.CutPrefix(e.Text, released.NotFound("cluster", e.Name)); ok {
		e.Text = cmp.Or(strings.TrimSpace(advice), "there is no cluster yet: `luna cluster init` makes one, `luna join` adds this head to another one")
	}
	if e.Object == "cluster" || !missing && !exists {
		return
	}
	client := s.within(completionTime)
	known, err := objectNames(ctx, client, e.Object)
	if err != nil {
		return
	}
	names := s.namesInError(e, known)
	if exists {
		e.Text = fmt.Sprintf("%s '%s' exists already", e.Object, hostlist.Compress(names))
		return
	}
	e.Text = fmt.Sprintf("there is no %s '%s'", e.Object, hostlist.Compress(names))
	if similar := similarNames(names, known); len(similar) > 0 {
		e.Text += fmt.Sprintf(": did you mean %s?", hostlist.Compress(similar))
	}
	if slices.Contains(view.Formats, e.Name) {
		e.Text += "; the output format is --output " + e.Name
	}
	if e.Object != "node" {
		return
	}
	if strings.Contains(e.Name, "=") {
		e.Text += "; select nodes as in `luna node list new %GROUP`"
	}
	if strings.EqualFold(e.Name, "all") {
		e.Text += "; all nodes are '*'"
	}
	if groups, err := objectNames(ctx, client, "group"); err == nil && slices.Contains(groups, e.Name) {
		e.Text += fmt.Sprintf("; group %s is %%%s", e.Name, e.Name)
	}
	if tags, err := tagNames(ctx, client); err == nil && slices.Contains(tags, e.Name) {
		e.Text += fmt.Sprintf("; tag %s is @%s", e.Name, e.Name)
	}
}

// namesInError returns the names in the hostlist with the same problem as the object of the error:
// either all existing names or all missing names.
func (s *session) namesInError(e *inventory.Error, known []string) []string {
	all, err := inventory.ExpandNames(e.Object, s.name)
	if err != nil || !slices.Contains(all, e.Name) {
		return []string{e.Name}
	}
	exists := lists.Set(known)
	return slices.DeleteFunc(all, func(name string) bool { return exists[name] != exists[e.Name] })
}

var leadingZeros = regexp.MustCompile(`(^|[^0-9])0+([0-9])`)

// similarNames returns known names that differ from a missing name only in leading zeros. If no
// known name matches, a single missing name can also have a different spelling.
func similarNames(missing, known []string) []string {
	plain := func(name string) string { return leadingZeros.ReplaceAllString(name, "$1$2") }
	by := map[string]string{}
	for _, name := range known {
		by[plain(name)] = name
	}
	var similar []string
	for _, name := range missing {
		if found, ok := by[plain(name)]; ok {
			similar = append(similar, found)
		}
	}
	if len(similar) == 0 && len(missing) == 1 && !strings.ContainsAny(missing[0], "0123456789") {
		similar = spelling.Nearest(missing[0], known)
	}
	return similar
}

var (
	exclusiveOptions = regexp.MustCompile(`^if any flags in the group .* are set none of the others can be; \[(.*)\] were all set$`)
	requiredOptions  = regexp.MustCompile(`^required flag\(s\) "(.*)" not set$`)
)

// usageText returns the text of a usage error, with texts for administrators instead of the texts
// of the libraries.
func usageText(cmd *cobra.Command, err error) string {
	text := err.Error()
	options := func(names []string) string {
		for i, name := range names {
			names[i] = optionName(cmd.Flags().Lookup(name))
		}
		return strings.Join(names, ", ")
	}
	if m := exclusiveOptions.FindStringSubmatch(text); m != nil {
		return "only one of these options can be given: " + options(strings.Fields(m[1]))
	}
	if m := requiredOptions.FindStringSubmatch(text); m != nil {
		return lacksOptions(cmd, options(strings.Split(m[1], `", "`)))
	}
	if name, unknown := strings.CutPrefix(text, "unknown flag: --"); unknown {
		if hint := keyHint(cmd.Annotations[annotationKeys], name); hint != "" {
			return fmt.Sprintf("%s (%s)", text, hint)
		}
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, syntax12.Hyphens(f.Name)) })
		if near := spelling.Nearest(name, names); len(near) > 0 {
			return fmt.Sprintf("%s (did you mean --%s?)", text, strings.Join(near, " or --"))
		}
		if cmd.CommandPath() == "luna node list" {
			return text + " (filter as in luna node list failed %GROUP, or choose columns as in luna node get '*' mac BMC)"
		}
		if cmd.Annotations[annotationKeys] != "" && strings.ContainsAny(name, ".0123456789") {
			return fmt.Sprintf("%s (write %s=VALUE)", text, name)
		}
	}
	return text
}

// optionName returns the name of an option in the form of Luna 1.2, for example --network/-N.
func optionName(f *pflag.Flag) string {
	if f.Shorthand == "" {
		return "--" + f.Name
	}
	return "--" + f.Name + "/-" + f.Shorthand
}

// lacksOptions returns the message about missing options. If the usage line teaches keys in their place, these come first.
func lacksOptions(cmd *cobra.Command, options string) string {
	isNoKey := func(word string) bool { return !strings.Contains(word, "=") || strings.HasPrefix(word, "[") }
	if keys := slices.DeleteFunc(strings.Fields(cmd.Use), isNoKey); len(keys) > 0 {
		options = strings.Join(keys, " ") + " (or " + options + ")"
	}
	return "the following arguments are required: " + options
}
