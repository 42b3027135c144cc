package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// completeArgument returns the candidates for the next argument of a command. After the name, add, set and get take keys.
func (a *app) completeArgument(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	object := c.Annotations[annotationKeys]
	names, _ := splitAssignments(args)
	hasName := len(names) > 0 || c.Flags().Changed("name") || nounOf(c) == "cluster"
	switch {
	case object != "" && strings.Contains(typed, "="):
		return a.completeValue(c, names, typed)
	case object != "" && hasName:
		if keys := a.keysOf(c, names, typed, "="); len(keys) > 0 {
			return keys, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		}
	case c.Name() == "get" && hasName:
		return a.keysOf(c, names[:min(1, len(names))], typed, ""), cobra.ShellCompDirectiveNoFileComp
	}
	return a.complete(c, names, argumentTakes(c, names), typed)
}

// keysOf returns the keys that begin with the typed text, each with the suffix.
func (a *app) keysOf(c *cobra.Command, names []string, typed, suffix string) []string {
	object := nounOf(c)
	var keys []string
	addFields := func(prefix, object string) {
		for _, f := range settableFields(object) {
			if f.Name == "vars" {
				keys = append(keys, "vars.")
			} else if f.Kind() != "object" && view.HasEffect(f) {
				keys = append(keys, prefix+f.Name+suffix)
			}
		}
	}
	addFields("", object)
	inside := map[string]string{"node": takesInterface, "group": takesInterface, "otherdev": "network"}[object]
	entries, _ := a.complete(c, names, inside, "")
	if object == "group" {
		entries = append(entries, inventory.BootIF, inventory.BMC)
	}
	for _, name := range entries {
		keys = append(keys, name+suffix)
		if object == "group" && strings.HasPrefix(typed, name+".") {
			addFields(name+".", "interface")
		}
	}
	if object == "node" && c.Name() == "get" {
		keys = append(keys, "state", "osimage")
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, typed) })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// completeValue completes KEY=VALUE like the value of the option with the same name.
func (a *app) completeValue(c *cobra.Command, names []string, typed string) ([]string, cobra.ShellCompDirective) {
	key, value, _ := strings.Cut(typed, "=")
	takes := takesNothing
	if f := c.Flag(strings.TrimRight(key, "+-")); f != nil {
		takes = optionTakes(c, f)
	} else if nounOf(c) == "group" && !strings.Contains(key, ".") {
		takes = "network"
	}
	words, directive := a.complete(c, names, takes, value)
	for i := range words {
		words[i] = key + "=" + words[i]
	}
	return words, directive
}
