package fsm

import "github.com/clustervision/luna/inventory"

func recordRollout(tx *inventory.Tx, c inventory.RecordRollout) error {
	overtaken := inventory.Errorf(inventory.KindInUse, "node", "", "another rollout has just changed the records")
	if len(c.Proofs) > 0 && predates(tx, formatGroupVersions) { // a canary begins or ends
		noteVersionsThatRan(tx)
	}
	for _, p := range c.Proofs {
		if tx.Proof(p.Version).Revision != p.Revision {
			return overtaken
		}
		p.Revision++
		tx.Put(&p)
		if _, exists := tx.Version(p.Version); !exists && len(p.Trials) == 0 {
			tx.Delete(&p)
		}
	}
	for _, a := range c.Attempts {
		if _, exists := tx.NodeByID(a.Node); !exists || tx.Attempt(a.Node).Revision != a.Revision {
			return overtaken
		}
		a.Revision++
		tx.Put(&a)
	}
	for _, p := range c.Promotions {
		promoteAfterCanary(tx, p)
	}
	for _, r := range c.Rollbacks {
		rollBackGroup(tx, r)
	}
	if c.Files != nil {
		return tx.PromoteFiles(*c.Files)
	}
	return nil
}
