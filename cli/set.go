package cli

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// The commands set, get and edit are the same for all types of objects. Fields have the same names as in documents.

// objectCommand returns the command for a type of objects. verbs are the actions of this type. All types also have the
// actions delete, rename, get and edit.
func objectCommand(a *app, object, short, example string, verbs ...*cobra.Command) *cobra.Command {
	return noun(object, short, example, append(verbs, deleteCommand(a, object), renameCommand(a, object),
		getCommand(a, object), editObjectCommand(a, object))...)
}

// asChange turns a command set into change, its name in Luna 1.2. That release accepted only one of the exclusive options.
func asChange(c *cobra.Command, exclusive ...string) *cobra.Command {
	set := "luna " + c.Annotations[annotationKeys] + " set"
	c.Use = strings.Replace(c.Use, "set", "change", 1)
	c.Short = "The same as " + set
	long := "This is the older name of " + set + ". It takes the same arguments."
	if selectsNodes(c) {
		long += "\n"
	}
	c.Long = long
	c.Example, _, _ = strings.Cut(c.Example, "\n")
	c.MarkFlagsMutuallyExclusive(exclusive...)
	return older(c, set)
}

// isChange reports whether the command runs under its name of Luna 1.2.
func (s *session) isChange() bool { return s.cmd.Name() == "change" }

var assignmentTexts sync.Map // by the type of objects

// aboutAssignments explains KEY=VALUE for a type of objects. Each start of luna needs each text for several commands.
func aboutAssignments(object string) string {
	text, known := assignmentTexts.Load(object)
	if !known {
		text = describeAssignments(object)
		assignmentTexts.Store(object, text)
	}
	return text.(string)
}

func describeAssignments(object string) string {
	var keys []fact
	for _, f := range inventory.FieldsOf(object) {
		switch {
		case !view.HasEffect(f):
		case f.Kind() == "yes or no":
			keys = append(keys, fact{f.Name, "yes or no: " + f.Doc})
		case f.Kind() != "object":
			keys = append(keys, fact{f.Name, f.Doc})
		case f.IsList():
			keys = append(keys, fact{f.Name + ".NAME", f.Doc})
		}
	}
	switch object {
	case "group":
		keys = append(keys, fact{"INTERFACE", "network of an interface, such as BOOTIF (the boot interface), BMC or ib0; INTERFACE= gives the group the interface without a network, and INTERFACE-= deletes it"})
		for _, f := range inventory.FieldsOf("interface") {
			keys = append(keys, fact{"INTERFACE." + f.Name, f.Doc})
		}
	case "node":
		keys = append(keys, fact{"INTERFACE", "IP address of BOOTIF (the boot interface), BMC or another interface of the group; with a '+' at its end, each further node gets the next address"})
	case "otherdev":
		keys = append(keys, fact{"NETWORK", "IP address in this network"})
	}
	return `
KEY=VALUE or --KEY VALUE sets a field, and KEY= unsets it. KEY+=VALUE and KEY-=VALUE change
a list, and KEY=@FILE reads a long text from a file. These are the keys:
` + strings.TrimSuffix(columns(keys), "\n")
}

// newerSet returns the command set for a type of objects that Luna 1.2 did not have.
func newerSet(a *app, object, objects, example string) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:     "set NAME KEY=VALUE...",
		Short:   "Change the settings of " + objects,
		Long:    "Change the settings of " + objects + ". NAME can be a hostlist.\n" + aboutAssignments(object),
		Example: "  luna " + object + " set " + example,
	}, object, "", nil)
}

// headSet returns the command that sets the only field of a head.
func headSet(a *app) *cobra.Command {
	ch := &fieldChanges{object: "head", fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:   "set NAME weight=N",
		Short: "Change the weight of a head",
		Long: `Change the weight of a head, from 1 to 100. A head with weight 2 is the DHCP server of
twice as many networks as a head with weight 1, the default. luna head drain moves all
services away from a head. agent.yaml has all further settings.`,
		Example: "  luna head set h1 weight=2",
	})
	ch.declare(c)
	withAssignments(c, ch, a.do(noDryRun(func(ctx context.Context, s *session) error {
		weight, ok := ch.fields[headWeight.Name].(int)
		if !ok {
			return usagef("the following arguments are required: --weight, or weight=N")
		}
		return s.ChangeHead(ctx, s.name, api.HeadChange{Weight: &weight})
	})))
	return c
}

// headWeight is the only field of heads. Documents have no heads.
var headWeight = inventory.Field{Name: "weight", Doc: "share of the networks and switches, 1 to 100", Type: reflect.TypeFor[int]()}

// settableFields returns the fields that set and get know for a type of objects.
func settableFields(object string) []inventory.Field {
	if object == "head" {
		return []inventory.Field{headWeight}
	}
	return inventory.FieldsOf(object)
}

// optionsAsKeys lets a command without fields take some of its options as KEY=VALUE.
func optionsAsKeys(c *cobra.Command, keys ...string) *cobra.Command {
	check, run := c.Args, c.RunE
	c.Args = func(cmd *cobra.Command, args []string) error {
		names, assignments := splitAssignments(args)
		for _, text := range assignments {
			key, value, _ := strings.Cut(text, "=")
			if !slices.Contains(keys, key) {
				err := fmt.Errorf("unknown key '%s': choose from %s", key, strings.Join(keys, ", "))
				if cmd.Name() == "clone" {
					err = fmt.Errorf("%w (change other settings afterwards, with luna %s set)", err, nounOf(cmd))
				}
				return err
			}
			if cmd.Flags().Changed(key) {
				return fmt.Errorf("%s is given more than once", key)
			}
			if err := cmd.Flags().Set(key, value); err != nil {
				return explainFlag(cmd, err)
			}
		}
		return check(cmd, names)
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		names, _ := splitAssignments(args)
		return run(cmd, names)
	}
	return c
}
