package diagnosis

import (
	"strings"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

const criticalHealth = "Critical"

// WasCritical reports whether the stored facts of the BMC of a node have a critical health.
func WasCritical(inv *inventory.Inventory, n *inventory.Node) bool {
	facts := state.BMCFacts(inv, n, inv.Redfish(n.ID).Facts)
	return facts != nil && facts.Health == criticalHealth
}

// hasCriticalHealth uses the stored health only if the BMC has not reported the present health.
func hasCriticalHealth(n *node) *match {
	now := n.site.Power[n.Name].Reading
	switch {
	case now == nil && WasCritical(n.site.Inventory, n.Node):
		stored := n.site.Inventory.Redfish(n.ID).Facts
		return because("the BMC has reported this health "+n.site.ago(stored.Time)).with("event", "not read")
	case now == nil || now.Health != criticalHealth:
		return nil
	case len(now.Events) == 0:
		return because().with("event", "not found")
	}
	event := now.Events[0]
	m := because()
	if !event.Time.IsZero() {
		m = because("the event is from " + event.Time.UTC().Format(time.DateTime) + " UTC, by the clock of the BMC")
	}
	return m.with("event", strings.TrimSuffix(event.Message, "."))
}

func hasNewCertificate(n *node) *match {
	report := n.site.Power[n.Name].BMC
	if report == nil || report.Certificate == report.Pinned {
		return nil
	}
	return because()
}

// lacksSystem matches the errors of package bmc that ask for the ID of a computer system.
func lacksSystem(n *node) *match {
	reason := n.site.Power[n.Name].Error
	if !strings.Contains(reason, released.SelectSystem) {
		return nil
	}
	return because().with("reason", reason)
}
