package fsm

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// refuseEarlyBMCVLAN returns an error for a VLAN of the BMCs in a command from before format 10.
func refuseEarlyBMCVLAN(tx *inventory.Tx, g *inventory.Group) error {
	if bmc, _ := g.Interface(inventory.BMC); bmc.VLAN != 0 && predates(tx, formatBMCVLANs) {
		return inventory.Errorf(inventory.KindInvalid, "group", g.Name, "a VLAN for the BMCs of group '%s' needs release 2.1.0 on all heads: finish the upgrade", g.Name)
	}
	return nil
}

// refuseEarlyDHCPv6 returns an error for DHCP in an IPv6 network in a command from before format 10.
func refuseEarlyDHCPv6(tx *inventory.Tx, n *inventory.Network) error {
	if n.Prefix.Addr().Is6() && predates(tx, formatDHCPv6) {
		return inventory.Errorf(inventory.KindRefused, "network", n.Name, "network '%s' is IPv6: DHCP is served on IPv4 networks only", n.Name)
	}
	return nil
}

// convertTo10 adds the records that the earlier formats lack.
func convertTo10(tx *inventory.Tx, at time.Time) {
	judgeEarlierFailures(tx)
	keepDHCPv6Off(tx)
	useKnownAddresses(tx)
	if wasRestored(tx) {
		tx.SkipPasswordNumbers(at)
	}
}

// judgeEarlierFailures names the suspect of the failures from before format 10. Such a failure counts against its version
// if no other node has run the version.
func judgeEarlierFailures(tx *inventory.Tx) {
	noteVersionsThatRan(tx)
	for _, old := range slices.Collect(tx.Proofs()) {
		v, exists := tx.Version(old.Version)
		if (exists && v.HasRun) || old.HasReturn() {
			continue
		}
		tx.Put(withFailures(*old, func(f *inventory.Failure, _ inventory.ID) {
			if !f.NoBoot {
				f.Suspect = inventory.SuspectVersion
			}
		}))
	}
}

// withFailures returns the next revision of a proof, in which a function has changed the failure of each node.
func withFailures(p inventory.Proof, change func(*inventory.Failure, inventory.ID)) *inventory.Proof {
	p.Revision++
	p.Trials = slices.Clone(p.Trials)
	for i := range p.Trials {
		p.Trials[i].Canaries = slices.Clone(p.Trials[i].Canaries)
		for j, c := range p.Trials[i].Canaries {
			if c.Failure.Reason != "" {
				change(&p.Trials[i].Canaries[j].Failure, c.Node)
			}
		}
	}
	return &p
}

// keepDHCPv6Off keeps an upgrade from starting DHCPv6. In earlier formats, a network with DHCP could change to an IPv6 prefix, where the
// setting had no effect.
func keepDHCPv6Off(tx *inventory.Tx) {
	for _, old := range slices.Collect(tx.Networks()) {
		if old.Prefix.Addr().Is6() && old.ServesDHCP() {
			n := *old
			n.DHCP = new(false)
			setHolder(tx, &n.Duty, "")
			tx.Put(&n)
		}
	}
}

// useKnownAddresses records the addresses of the machines that have booted before the heads had these records.
func useKnownAddresses(tx *inventory.Tx) {
	for _, n := range slices.Collect(tx.Nodes()) {
		s := tx.StoredStatus(n.ID)
		if s.Stage != "" || s.Up || s.Disks.Bootable {
			useAll(tx, n, s.FinishedBoots > 0 || s.Up)
		}
		if _, hasAnswered := tx.RecordedLogin(n); hasAnswered {
			useBMC(tx, n, true)
		}
		if s.Off {
			loseMemory(tx, n)
		}
	}
}
