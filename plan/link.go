package plan

// The types of interfaces.
const (
	TypeEthernet   = "ethernet"
	TypeInfiniBand = "infiniband"
	TypeBond       = "bond"
	TypeBridge     = "bridge"
	TypeVLAN       = "vlan"
)

// LinkValues lists the values of options with names. The kernel also accepts the number of a value in the list.
var LinkValues = map[string][]string{
	"mode":             {"balance-rr", "active-backup", "balance-xor", "broadcast", "802.3ad", "balance-tlb", "balance-alb"},
	"lacp_rate":        {"slow", "fast"},
	"xmit_hash_policy": {"layer2", "layer3+4", "layer2+3", "encap2+3", "encap3+4"},
	"ad_select":        {"stable", "bandwidth", "count"},
	"fail_over_mac":    {"none", "active", "follow"},
	"primary_reselect": {"always", "better", "failure"},
}
