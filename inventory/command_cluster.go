package inventory

// InitCluster creates the cluster, the first head and the credential of the first administrator.
type InitCluster struct {
	Cluster    Cluster     `json:"cluster"`
	Head       Head        `json:"head"`
	Credential *Credential `json:"credential,omitempty"`
}

func (c InitCluster) Validate() error {
	if err := CheckName("head", c.Head.Name); err != nil {
		return err
	}
	if c.Cluster.Secrets.CAKey == "" || len(c.Cluster.Secrets.GossipKey) != 32 || len(c.Cluster.Secrets.BootKey) != 32 {
		return invalid("cluster", "general", "the cluster's secrets are incomplete")
	}
	if c.Credential != nil {
		if err := c.Credential.check(); err != nil {
			return err
		}
	}
	return c.Cluster.checkNew()
}

// SetUpCluster creates a new cluster on the existing heads, after DeleteCluster. Only the settings in Cluster are
// used: the heads keep the UUID and the secrets. All credentials of the deleted cluster are revoked.
type SetUpCluster struct {
	Cluster    Cluster     `json:"cluster"`
	Credential *Credential `json:"credential,omitempty"`
}

func (c SetUpCluster) Validate() error {
	if c.Credential != nil {
		if err := c.Credential.check(); err != nil {
			return err
		}
	}
	return c.Cluster.checkNew()
}

// checkNew returns an error if a new cluster cannot have the settings.
func (c *Cluster) checkNew() error {
	if !c.FrontendAddress.IsValid() {
		return invalid(tCluster, "general", "a frontend address is needed: --frontend-address")
	}
	return Whole(c.ClusterSettings).check(tCluster, "general")
}

// DeleteCluster deletes the cluster and every object. Without Force, DeleteCluster fails if objects exist. The
// heads continue to replicate the state.
type DeleteCluster struct {
	Force bool `json:"force,omitempty"`
}

func (c DeleteCluster) Validate() error { return nil }
