package canary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/outdated"
)

// Warning describes a failed change that nobody has corrected. It lasts longer than the failed boot of its canary.
type Warning struct {
	finding.Warning
	OfSettings bool           // and not of a version
	groups     []inventory.ID // whose nodes the change concerns
}

// none stands for a missing warning.
var none finding.Warning

// Warnings returns the warnings about all nodes.
func (v *View) Warnings() []Warning { return v.warnings() }

// WarningsOf returns the warnings about the groups of some nodes.
func (v *View) WarningsOf(nodes ...*inventory.Node) []Warning {
	return lists.Filter(v.warnings(), func(w Warning) bool {
		return slices.ContainsFunc(nodes, func(n *inventory.Node) bool { return slices.Contains(w.groups, n.Group) })
	})
}

func (v *View) findWarnings() (all []Warning) {
	add := func(found finding.Warning, group inventory.ID, ofSettings bool) {
		if i := slices.IndexFunc(all, func(w Warning) bool { return w.Text == found.Text }); i >= 0 {
			all[i].groups = append(all[i].groups, group)
		} else if found.Code != "" {
			all = append(all, Warning{found, ofSettings, []inventory.ID{group}})
		}
	}
	for p := range v.inv.Proofs() {
		version, exists := v.inv.Version(p.Version)
		hasCanaries := slices.ContainsFunc(p.Trials, func(t inventory.Trial) bool { return len(t.Canaries) > 0 })
		if !exists || !hasCanaries {
			continue
		}
		for _, g := range v.inv.GroupsOf(version.Image) {
			if v.inv.CountNodes(g.ID) > 0 {
				add(v.failedVersion(*p, g), g.ID, false)
				add(v.failedSettings(*p, g), g.ID, true)
				add(v.unfinishedTest(*p, g), g.ID, false)
			}
		}
	}
	for _, o := range v.ledger.files.Obstacles(v.ledger.files.Named()) {
		isRunning := o.Failure == "" && (v.ledger.Now.Sub(o.At) < longPatience || IsBusy(v.inv.Attempt(o.Node), v.ledger.Now))
		if n, _ := v.inv.NodeByID(o.Node); !isRunning {
			add(o.Warning(), cmp.Or(n, new(inventory.Node)).Group, false)
		}
	}
	return all
}

// canaries returns the names of the canaries of a version that fulfill a condition, as a host list.
func canaries(inv *inventory.Inventory, p inventory.Proof, condition func(inventory.Trial, inventory.Canary) bool) string {
	names := map[string]bool{}
	for _, t := range p.Trials {
		for _, c := range t.Canaries {
			if condition(t, c) {
				names[nameOf(inv, c)] = true
			}
		}
	}
	return hostlist.Compress(slices.Sorted(maps.Keys(names)))
}

// FailedOn returns the host list of the canaries on which a version has failed, in any group.
func FailedOn(inv *inventory.Inventory, version string) string {
	return canaries(inv, inv.Proof(version), failsVersion)
}

// NotPassedBy is [FailedOn], and adds the canaries without a result as long as no node has returned with the version.
func NotPassedBy(inv *inventory.Inventory, version string) string {
	p := inv.Proof(version)
	return canaries(inv, p, func(t inventory.Trial, c inventory.Canary) bool { return failsVersion(t, c) || !p.HasReturn() })
}

// failsSettings reports whether a canary has failed after a restart that may have changed only its settings.
func failsSettings(c inventory.Canary) bool {
	return !slices.Contains([]string{"", inventory.ChangesVersion, inventory.ChangesFiles}, c.Failure.Change)
}

// FailedWith returns the host list of the canaries that have failed because of the version or the settings that a node runs. It is
// empty if the node has passed the test of a rollout with them.
func FailedWith(inv *inventory.Inventory, n *inventory.Node) string {
	status := state.StatusOf(inv, n)
	sent, _ := state.SentTo(n, status)
	runs := inventory.System{Version: state.Version(n, status), Settings: sent.Shared}
	if a := inv.Attempt(n.ID); a.System == runs && a.Healthy.After(sent.At) {
		return ""
	}
	wasSynced := func(t inventory.Trial) bool {
		settings := outdated.Compare(inv)
		return t.Settings == settings.Shared(n) && settings.Need(n) == outdated.Current
	}
	return canaries(inv, inv.Proof(runs.Version), func(t inventory.Trial, c inventory.Canary) bool {
		// The own values of a canary can fail with settings that work for other nodes.
		blamesSettings := failsSettings(c) && !t.BackAndHealthy
		return (failsVersion(t, c) && c.Failure.Group == n.Group) || (blamesSettings && (t.Settings == runs.Settings || wasSynced(t)))
	})
}

// failedVersion returns the warning about a failed version that a group boots, or that its next rollout would try.
func (v *View) failedVersion(p inventory.Proof, g *inventory.Group) finding.Warning {
	names := FailedOn(v.inv, p.Version)
	if names == "" || worksFor(v.inv, p, g) {
		return none
	}
	image, _ := v.inv.OSImageByID(g.OSImage)
	text := fmt.Sprintf("version %s of osimage '%s' has failed on %s, ", p.Version, image.Name, names)
	w := finding.New("failed-version", text, finding.Subjects{"version": p.Version, "image": image.Name, "nodes": names})
	if boots, err := v.inv.IntendedVersion(g, nil); err == nil && boots.ID == p.Version {
		w.Text += "but other nodes boot it. Build a corrected version"
		if command := Rollback(v.inv, g, nil); command != "" {
			w.Text += ", or roll back"
			return finding.EndingWith(w, command)
		}
		return w
	}
	var pinned []string
	for n := range v.inv.NodesOf(g.ID) {
		if n.Version != nil && *n.Version == p.Version && !n.InMaintenance() {
			pinned = append(pinned, n.Name)
		}
	}
	if nodes := hostlist.Compress(pinned); nodes != "" {
		w.Text += "but a pin gives it to " + nodes
		return finding.EndingWith(w, "luna node set "+nodes+" version=")
	}
	if draft, exists := v.inv.Draft(g); !exists || draft.ID != p.Version {
		return none
	}
	w.Text += "so it is not promoted"
	if v.inv.Promotions(image.NewGroup()).Has(p.Version) {
		w.Text += " for group '" + g.Name + "'"
	}
	w.Text += ". Build a corrected version"
	return v.orRollback(w, p, g)
}

// orRollback adds the rollback to the warning about a version, if no group would lose that version.
func (v *View) orRollback(w finding.Warning, p inventory.Proof, g *inventory.Group) finding.Warning {
	image, _ := v.inv.OSImageByID(g.OSImage)
	if version, _ := v.inv.Version(p.Version); !v.inv.IsDraft(version, image.NewGroup()) {
		return w
	}
	w.Text += ", or roll the draft back"
	return finding.EndingWith(w, "luna osimage rollback "+image.Name)
}

// failedSettings returns the warning about the settings of a group that have failed with a version, if there is one.
func (v *View) failedSettings(p inventory.Proof, g *inventory.Group) finding.Warning {
	var example inventory.Canary
	list := func(condition func(inventory.Trial, inventory.Canary) bool) string {
		return canaries(v.inv, p, func(t inventory.Trial, c inventory.Canary) bool {
			isOfGroup := failsSettings(c) && c.Failure.Group == g.ID
			counts := isOfGroup && v.ledger.counts(t, c) && !v.hasPassedLater(p.Version, t, c)
			isListed := counts && condition(t, c)
			if isListed {
				example = c
			}
			return isListed
		})
	}
	same := list(func(t inventory.Trial, c inventory.Canary) bool { return v.areUnchanged(t, c, g) })
	nodes := same
	if same == "" {
		nodes = list(func(_ inventory.Trial, c inventory.Canary) bool {
			return v.ledger.isStillBroken(c, g.ID) && !v.areKnownToWork(c.Node)
		})
	}
	text, option := fmt.Sprintf("the settings of group '%s' have failed on %s", g.Name, nodes), ""
	if example.Failure.Change == inventory.ChangesUnknown {
		text = "version " + p.Version + " or " + text
	}
	if IsCommand(example.Failure.Check) { // the heads do not know the command
		option = " --check 'THE COMMAND THAT HAS FAILED'"
	}
	subjects := finding.Subjects{"group": g.Name, "nodes": nodes}
	w := finding.New("failed-settings", text+", and reach every node that boots", subjects)
	switch {
	case nodes == "":
		return none
	case same == "":
		w = finding.New("untried-settings", text+". The settings have changed since, but no canary has tried them, and they reach every node that boots", subjects)
		return finding.EndingWith(w, "luna node redeploy "+nodes+" --force"+option, finding.Restarts)
	case v.ledger.serves(example, g.ID):
		return finding.EndingWith(w, "luna why "+nodes)
	}
	w.Text += ". Correct them, or if the machine was at fault, let another node try them"
	return finding.EndingWith(w, "luna node redeploy %"+g.Name+" --settings --overrule"+option, finding.Restarts)
}

// hasPassedLater reports whether the settings of a failure have worked with a newer version, or with the one to which the canary has returned.
func (v *View) hasPassedLater(version string, t inventory.Trial, c inventory.Canary) bool {
	failed, _ := v.inv.Version(version)
	last := v.inv.Attempt(c.Node)
	for other := range v.inv.VersionsOf(failed.Image) {
		system := inventory.System{Version: other.ID, Settings: t.Settings}
		later := v.ledger.trial(system)
		hasPassedTest := c.Failure.Check == "" || slices.Contains(later.Checks, c.Failure.Check)
		isBackAndHealthy := other != failed && last.System == system && last.Healthy.After(c.Failure.At)
		if (other.Compare(failed) > 0 || isBackAndHealthy) && hasPassed(later) && hasPassedTest {
			return true
		}
	}
	return false
}

// areUnchanged reports whether a canary would get its failed settings again. Another node stands in for a canary that has left the group.
func (v *View) areUnchanged(t inventory.Trial, c inventory.Canary, g *inventory.Group) bool {
	if n, exists := v.inv.NodeByID(c.Node); exists && n.Group == g.ID {
		own := v.settings.Own(n)
		return v.settings.Shared(n) == t.Settings && cmp.Or(c.Failure.Own, own) == own
	}
	return strings.HasPrefix(t.Settings, outdated.GroupPart(v.settings.Shared(&inventory.Node{Group: g.ID})))
}

// areKnownToWork reports whether the present settings of a failed node are those with which other nodes have come up.
func (v *View) areKnownToWork(node inventory.ID) bool {
	n, _ := v.inv.NodeByID(node)
	target := v.settings.Shared(n)
	for p := range v.inv.Proofs() {
		if hasPassed(v.ledger.trial(inventory.System{Version: p.Version, Settings: target})) {
			return true
		}
	}
	failure := v.inv.Attempt(node).Failure
	for peer := range v.inv.NodesOf(n.Group) {
		sent, _ := state.SentTo(peer, state.StatusOf(v.inv, peer))
		if peer.ID != node && sent.Shared == target && sent.At.Before(failure.Since) {
			return true
		}
	}
	return false
}

// unfinishedTest returns the warning about canaries whose commands have ended without a result, if there are any.
func (v *View) unfinishedTest(p inventory.Proof, g *inventory.Group) finding.Warning {
	names := canaries(v.inv, p, func(t inventory.Trial, c inventory.Canary) bool {
		isOnlyKexec := c.Minor && t.BackAndHealthy && c.Failure.Check == ""
		isOver := c.Failure.Reason != "" || v.ledger.isExcused(c)
		if isOver || isOnlyKexec || IsBusy(v.inv.Attempt(c.Node), v.ledger.Now) {
			return false
		}
		f, exists := v.facts(nameOf(v.inv, c))
		if !exists || f.Group != g.ID || f.Target.Settings != t.Settings {
			return false
		}
		draft, hasDraft := v.inv.Draft(g)
		return f.Target.Version == p.Version || (hasDraft && draft.ID == p.Version)
	})
	if names == "" {
		return none
	}
	text := fmt.Sprintf("the canary %s had not passed its test with version %s when its command ended. Repeat that command with the same options", names, p.Version)
	return v.orRollback(finding.New("unfinished-test", text, finding.Subjects{"version": p.Version, "nodes": names}), p, g)
}
