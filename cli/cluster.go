package cli

import (
	"context"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func clusterCommand(a *app) *cobra.Command {
	return noun("cluster", "Create and manage the cluster", "  luna cluster show",
		clusterInit(a), clusterShow(a), clusterSet(a), getCommand(a, "cluster"), clusterSync(a), clusterMakeDNS(a),
		clusterListMACs(a), clusterImport(a), clusterDelete(a),
		clusterSafe(a), clusterReport(a), clusterBackup(a), clusterRestore(a), clusterRecover(a), clusterRotate(a),
		asChange(clusterSet(a)), clusterCredential(a), older(statusCommand(a), "luna status"),
		older(clusterMakeDHCP(a), "luna network set NAME dhcp_range=FIRST-LAST, except for --export"))
}

// parseAddr parses the IP address in an option. The error names the object.
func parseAddr(object, name, s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(s)
	if err != nil || a.Zone() != "" {
		return a, inventory.Errorf(inventory.KindInvalid, object, name, "'%s' is not an IP address", s)
	}
	return a.Unmap(), nil
}

func clusterInit(a *app) *cobra.Command {
	ch := &fieldChanges{object: "cluster", fields: map[string]any{}}
	c := &cobra.Command{
		Use:   "init --frontend-address ADDRESS",
		Short: "Create a cluster with this head as the first member",
		Long: `Create a cluster with this head as the first member. The command creates the
certificate authority, the keys, and the credential of the first administrator, which
is stored in ~/.luna. Further heads join with luna head invite and luna join. A
cluster with one head has all functions, but does not survive the loss of the head.`,
		Example: "  luna cluster init --frontend-address 10.30.255.254",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			s.awaitAgent()
			made, err := s.Init(ctx, ch.fields)
			if err != nil {
				return err
			}
			s.note("head '%s' is now the first of cluster %s", made.Head, made.UUID)
			s.keepCredential(made.UUID, made.Credential)
			return nil
		}),
	}
	// The command luna cluster set has options for the remaining fields.
	initial := []string{"frontend_address", "nodeprefix", "nodedigits", "user", "path"}
	ch.declare(c, slices.DeleteFunc(view.FieldOrder("cluster"), func(name string) bool { return slices.Contains(initial, name) })...)
	required(c, "frontend_address")
	return optionsAsKeys(c, initial...)
}

func clusterShow(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:     "show",
		Short:   "Show the settings of the cluster",
		Example: "  luna cluster show",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			cluster, err := s.Cluster(ctx)
			if err != nil {
				return err
			}
			if out.comment {
				return view.WriteText(s.stdout(), view.Deref(cluster.Comment))
			}
			return out.print(s.stdout(), cluster, func() *view.Table { return out.settings(view.ClusterSettings(cluster), view.ClusterTable(cluster)) })
		}),
	}
	out.showObject(c)
	return c
}

func clusterSet(a *app) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:   "set KEY=VALUE...",
		Short: "Change the settings of the cluster",
		Long: `Change the settings of the cluster. If one value is refused, nothing is changed.
` + aboutAssignments("cluster"),
		Example: `  luna cluster set nodeprefix=gpu nodedigits=4
  luna cluster set dns_forwarders=10.30.255.1,10.30.255.2`,
	}, "cluster", "", nil)
}

func clusterDelete(a *app) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:   "delete",
		Short: "Delete the cluster",
		Long: `Delete the cluster. Without --force, the command is refused if the cluster contains
objects. The heads stay connected to each other: luna cluster init on any head creates
a new cluster. The image directories are not deleted.`,
		Example: "  luna cluster delete --force",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			return s.done(s.DeleteCluster(ctx, force))
		}),
	}
	c.Flags().BoolVar(&force, "force", false, "also delete all objects")
	return c
}
