package cli

import (
	"context"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/cli/syntax12"
)

// This file finds the candidates for shell completion. completion.go prints the scripts for the
// shells. The name of an option or argument determines the type of its value, so commands do not
// declare the type.

// completionTime is the timeout for the requests of a completion, because the user waits at the
// prompt.
const completionTime = 2 * time.Second

// Types of values of options and arguments. Further types are the types of objects, and fixed
// choices in the form a|b|c.
const (
	takesNothing    = "" // no candidates exist
	takesFile       = "local file"
	takesDirectory  = "directory"
	takesInterface  = "interface"
	takesKernel     = "kernel"
	takesSelection  = "selection" // a selection of nodes
	takesGroups     = "groups"    // a hostlist of groups
	takesTag        = "tag"
	takesLogSubject = "subject" // TYPE, TYPE/NAME or the NAME of a node
)

// completeAll adds completion functions to a command and its subcommands.
func completeAll(a *app, c *cobra.Command) {
	for _, sub := range c.Commands() {
		completeAll(a, sub)
	}
	option := func(f *pflag.Flag) {
		if !syntax12.IsBool(f) {
			takes := optionTakes(c, f)
			// RegisterFlagCompletionFunc returns an error for an option with an existing function.
			_ = c.RegisterFlagCompletionFunc(f.Name, func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
				return a.complete(cmd, args, takes, typed)
			})
		}
	}
	c.Flags().VisitAll(option)
	c.PersistentFlags().VisitAll(option)
	if c.ValidArgsFunction == nil && !c.HasAvailableSubCommands() { // the request for a completion is a hidden command
		c.ValidArgsFunction = a.completeArgument
	}
}

// optionTakes returns the type of the value of an option.
func optionTakes(c *cobra.Command, f *pflag.Flag) string {
	if words := f.Value.Type(); strings.Contains(words, "|") {
		return words
	}
	noun := nounOf(c)
	switch f.Name {
	case "name":
		if c.Name() == "add" {
			return takesNothing // a new name
		}
		return objectTakes(noun)
	case "network":
		if noun == "network" {
			return takesNothing // an address
		}
		return "network"
	case "bmcnetwork", "setnet", "delnet", "domain":
		return "network"
	case "osimage", "bmcsetup", "group", "switch", "netboot":
		return f.Name
	case "groups":
		return takesGroups
	case "host", "bmc_of", "node":
		return "node"
	case "interface", "torrent_if":
		return takesInterface
	case "kernver":
		return takesKernel
	case "tag", "tags", "untag":
		return takesTag
	case "path", "named_zone_dir", "export", "data-dir", "ipxe-dir", "man":
		return takesDirectory
	case "file", "credential", "named_include_file", "config", "socket", "installer", "markdown", "passphrase-file":
		return takesFile
	}
	return takesNothing
}

// arguments returns the annotations of a command whose arguments have these types. A command with takesName needs none.
func arguments(types ...string) map[string]string {
	return map[string]string{annotationArguments: strings.Join(types, ",")}
}

// argumentTakes returns the type of the next argument of a command.
func argumentTakes(c *cobra.Command, args []string) string {
	declared := strings.Split(c.Annotations[annotationArguments], ",")
	lacksName := c.Flags().Lookup("name") != nil && !c.Flags().Changed("name") && len(args) == 0
	switch {
	case c.Name() == "lpower":
		return powerTakes(c, args)
	case c.Name() == "netboot" && len(args) == 1:
		return "netboot"
	case selectsNodes(c) && !c.Flags().Changed("name"):
		return takesSelection
	case lacksName && c.Name() != "add": // add takes a new name
		return objectTakes(nounOf(c))
	case len(args) < len(declared):
		return declared[len(args)]
	}
	return takesNothing
}

// powerTakes returns the type of the next argument of lpower, whose operation is the first or the last word.
func powerTakes(c *cobra.Command, args []string) string {
	at := slices.IndexFunc(args, func(word string) bool {
		_, err := bmc.ParseOp(word)
		return err == nil
	})
	switch {
	case at > 0:
		return takesNothing
	case at == 0, len(args) == 0 && !c.Flags().Changed("groups"):
		return takesSelection
	}
	return string(bmc.Status + "|" + bmc.On + "|" + bmc.Off + "|" + bmc.Shutdown + "|" + bmc.Reset + "|" + bmc.Cycle + "|" + bmc.Identify + "|" + bmc.NoIdentify)
}

func nounOf(c *cobra.Command) string {
	if c.HasParent() && c.Parent().HasParent() {
		return c.Parent().Name()
	}
	return ""
}

// objectTakes returns the type of value that names an object.
func objectTakes(object string) string {
	switch object {
	case "node":
		return takesSelection
	case "cluster": // cluster credential NAME
		return "credential"
	}
	return object
}

// complete returns the candidates that begin with the typed text. If no head answers in time,
// complete returns no candidates and prints no error.
func (a *app) complete(cmd *cobra.Command, args []string, takes, typed string) ([]string, cobra.ShellCompDirective) {
	switch takes {
	case takesNothing:
		return nil, cobra.ShellCompDirectiveNoFileComp
	case takesFile:
		return nil, cobra.ShellCompDirectiveDefault
	case takesDirectory:
		return nil, cobra.ShellCompDirectiveFilterDirs
	}
	before, term := lastTerm(typed)
	var words []string
	if strings.Contains(takes, "|") {
		words = strings.Split(takes, "|")
	} else if !strings.Contains(term, "[") { // ranges of numbers are not completed
		client, err := a.connect(io.Discard)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		client.Local = true // stale names are sufficient
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
		defer cancel()
		words, _ = candidates(ctx, client, cmd, args, takes, term)
	}
	words = slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, term) })
	slices.Sort(words)
	words = slices.Compact(words)
	for i := range words {
		words[i] = before + words[i]
	}
	return words, cobra.ShellCompDirectiveNoFileComp
}

// lastTerm splits a node selection before the term at the cursor.
func lastTerm(typed string) (before, term string) {
	if strings.Count(typed, "[") > strings.Count(typed, "]") {
		return "", typed // a comma within brackets does not separate terms
	}
	at := strings.LastIndexAny(typed, ",!&") + 1
	if at > 0 && typed[at-1] == ',' && strings.HasPrefix(typed[at:], "-") {
		at++
	}
	return typed[:at], typed[at:]
}

// candidates requests the possible values from the head. term is the typed part of the value.
func candidates(ctx context.Context, c *api.Client, cmd *cobra.Command, args []string, takes, term string) ([]string, error) {
	name := strings.Join(args, ",")
	if f := cmd.Flags().Lookup("name"); f != nil && f.Changed {
		name = f.Value.String()
	}
	switch takes {
	case takesSelection:
		switch sign := term[:min(1, len(term))]; sign {
		case "%":
			return prefixed(sign)(objectNames(ctx, c, "group"))
		case "@":
			return prefixed(sign)(tagNames(ctx, c))
		}
		return objectNames(ctx, c, "node")
	case takesGroups:
		return objectNames(ctx, c, "group")
	case takesTag:
		return tagNames(ctx, c)
	case takesKernel:
		return c.Kernels(ctx, name)
	case takesInterface:
		if cmd.Name() == "add" {
			name = "" // the object does not exist yet
		}
		return interfaceNames(ctx, c, nounOf(cmd), name)
	case takesLogSubject:
		object, _, named := strings.Cut(term, "/")
		if named {
			return prefixed(object + "/")(objectNames(ctx, c, object))
		}
		nodes, err := objectNames(ctx, c, "node")
		return append(nodes, loggedTypes...), err
	}
	return objectNames(ctx, c, takes)
}

// prefixed returns a function that adds a prefix to each word.
func prefixed(prefix string) func([]string, error) ([]string, error) {
	return func(words []string, err error) ([]string, error) {
		for i := range words {
			words[i] = prefix + words[i]
		}
		return words, err
	}
}

// objectNames returns the names of all objects of a type.
func objectNames(ctx context.Context, c *api.Client, object string) ([]string, error) {
	if object == "node" {
		nodes, err := c.NodeNames(ctx)
		return nodes.Names, err
	}
	list, err := listObjects(ctx, c, object)
	all := reflect.ValueOf(list)
	names := make([]string, all.Len())
	for i := range names {
		names[i] = all.Index(i).FieldByName("Name").String()
	}
	return names, err
}

// listObjects returns all objects of a type without secrets, as a slice of a type of the API.
func listObjects(ctx context.Context, c *api.Client, object string) (any, error) {
	switch object {
	case "network":
		return c.Networks(ctx)
	case "osimage":
		return c.OSImages(ctx)
	case "bmcsetup":
		return c.BMCSetups(ctx, false)
	case "group":
		return c.Groups(ctx, false)
	case "node":
		return c.Nodes(ctx, "")
	case "switch":
		return c.Switches(ctx, false)
	case "otherdev":
		return c.OtherDevs(ctx)
	case "netboot":
		return c.Netboots(ctx)
	case "account":
		return c.Accounts(ctx)
	case "file":
		return c.Files(ctx, "")
	case "credential":
		return c.Credentials(ctx)
	case "head":
		return c.Heads(ctx)
	}
	return []api.Head{}, nil
}

// tagNames returns the tags of all nodes.
func tagNames(ctx context.Context, c *api.Client) ([]string, error) {
	nodes, err := c.NodeNames(ctx)
	return nodes.Tags, err
}

// interfaceNames returns the interfaces of the named nodes or group. Without a name interfaceNames
// returns the interfaces of all groups.
func interfaceNames(ctx context.Context, c *api.Client, noun, name string) ([]string, error) {
	var all []string
	switch {
	case noun == "node" && name != "":
		nodes, err := c.NodesNamed(ctx, name)
		for _, n := range nodes {
			all = slices.AppendSeq(all, maps.Keys(n.Interfaces))
		}
		return all, err
	case noun == "group" && name != "":
		g, err := c.Group(ctx, name, false)
		return slices.AppendSeq(all, maps.Keys(g.Interfaces)), err
	}
	groups, err := c.Groups(ctx, false)
	for _, g := range groups {
		all = slices.AppendSeq(all, maps.Keys(g.Interfaces))
	}
	return all, err
}
