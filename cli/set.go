package cli

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// The commands set, get and edit are the same for all types of objects. Fields have the same names as in documents.

// objectCommand returns the command for a type of objects. verbs are the actions of this type. All types also have the
// actions delete, rename, set, get and edit.
func objectCommand(a *app, object, short, example string, verbs ...*cobra.Command) *cobra.Command {
	return noun(object, short, example, append(verbs, deleteCommand(a, object), renameCommand(a, object),
		setCommand(a, object), getCommand(a, object), editObjectCommand(a, object))...)
}

// aboutAssignments explains KEY=VALUE for a type of objects.
func aboutAssignments(object string) string {
	var b strings.Builder
	b.WriteString("\nKEY=VALUE sets a field, KEY= unsets a field, and KEY+=VALUE and KEY-=VALUE change a\nlist. KEY=@FILE reads a long text from a file. The keys are the fields in luna export:\n")
	for _, f := range inventory.FieldsOf(object) {
		if f.Kind() != "object" {
			fmt.Fprintf(&b, "  %-24s %s\n", f.Name, f.Doc)
		} else if f.IsList() {
			fmt.Fprintf(&b, "  %-24s %s\n", f.Name+".NAME", f.Doc)
		}
	}
	if object == "group" {
		b.WriteString("  INTERFACE                network of the interface; INTERFACE-= deletes the interface\n")
		for _, f := range inventory.FieldsOf("interface") {
			fmt.Fprintf(&b, "  %-24s %s\n", "INTERFACE."+f.Name, f.Doc)
		}
	}
	b.WriteString(map[string]string{
		"node":     "  INTERFACE                address on the interface; a '+' after the address: address of the first node\n",
		"otherdev": "  NETWORK                  address in the network\n",
	}[object])
	return strings.TrimSuffix(b.String(), "\n")
}

// setCommand returns the command that sets fields of objects, or of the cluster.
func setCommand(a *app, object string) *cobra.Command {
	example := map[string]string{
		"node": "node[001-040] group=gpu tags+=rack3 BOOTIF=10.30.1.1+", "group": "compute osimage=new BMC=ipmi", "network": "cluster dhcp_range=10.30.128.1-10.30.140.255",
		"osimage": "compute kernopts+=nomodeset", "bmcsetup": "base userid=4", "switch": "switch01 ip=10.31.253.22", "otherdev": "storage ib=10.32.250.1",
		"netboot": "memtest kernopts=console=ttyS1,115200", "account": "alice shell=/bin/zsh", "cluster": "nodeprefix=gpu dns_forwarders+=10.30.255.1",
	}[object]
	ch := &fieldChanges{object: object, fields: map[string]any{}}
	c := &cobra.Command{Use: "set KEY=VALUE...", Short: "Set fields of the cluster", Args: noArgs, Example: "  luna " + object + " set " + example}
	if c.Long = c.Short + "."; object != "cluster" {
		c.Use, c.Short = "set NAME KEY=VALUE...", "Set fields of "+inventory.SectionOf(object)
		c.Long = named(c).Short + ". NAME can be a hostlist."
	}
	c.Long += "\nIf one change is refused, nothing is changed.\n" + aboutAssignments(object)
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		if len(ch.fields) == 0 {
			return usagef("the following arguments are required: KEY=VALUE")
		}
		return s.done(ch.send(ctx, s, s.Change))
	}))
	return c
}

// headSet returns the command that sets the only field of a head.
func headSet(a *app) *cobra.Command {
	ch := &fieldChanges{object: "head", fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:     "set NAME KEY=VALUE...",
		Short:   "Set fields of a head",
		Long:    "Set fields of a head. agent.yaml has all further settings.\n  weight                   " + headWeight.Doc,
		Example: "  luna head set h1 weight=2",
	})
	withAssignments(c, ch, a.do(noDryRun(func(ctx context.Context, s *session) error {
		weight, ok := ch.fields[headWeight.Name].(int)
		if !ok {
			return usagef("the following arguments are required: KEY=VALUE")
		}
		return s.ChangeHead(ctx, s.name, api.HeadChange{Weight: &weight})
	})))
	return c
}

// headWeight is the only field of heads. Documents have no heads.
var headWeight = inventory.Field{Name: "weight", Doc: "share of the duties, 1 to 100", Type: reflect.TypeFor[int]()}

// settableFields returns the fields that set and get know for a type of objects.
func settableFields(object string) []inventory.Field {
	if object == "head" {
		return []inventory.Field{headWeight}
	}
	return inventory.FieldsOf(object)
}
