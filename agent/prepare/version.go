package prepare

import "github.com/clustervision/luna/inventory"

// expandPins replaces the abbreviated IDs of versions in the groups and the nodes of a document.
func expandPins(inv *inventory.Inventory, d inventory.Document) error {
	expand := func(pin *string) error {
		if pin == nil {
			return nil
		}
		id, err := inv.ExpandVersion(*pin)
		if err == nil {
			*pin = id
		}
		return err
	}
	for _, p := range d.Groups {
		if err := expand(p.Value.Version); err != nil {
			return err
		}
	}
	for _, p := range d.Nodes {
		if err := expand(p.Value.Version); err != nil {
			return err
		}
	}
	return nil
}
