package mesh

import (
	"testing"
	"time"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// TestStateOf has a change of the conditions per line, compared with a current head.
func TestStateOf(t *testing.T) {
	const long = time.Hour
	for name, tt := range map[string]struct {
		change func(*conditions)
		want   State
	}{
		"current":                       {func(*conditions) {}, Current},
		"just started":                  {func(c *conditions) { c.confirmed = false }, CatchingUp},
		"process paused":                {func(c *conditions) { c.sinceCheck = pauseTimeout + 1 }, CatchingUp},
		"process paused, and cut off":   {func(c *conditions) { c.sinceCheck, c.sinceContact = long, long }, CatchingUp},
		"no confirmation for too long":  {func(c *conditions) { c.sinceConfirmed = confirmTimeout + 1 }, CatchingUp},
		"leader silent":                 {func(c *conditions) { c.sinceContact = c.holderTimeout }, LeaderSilent},
		"cut off":                       {func(c *conditions) { c.sinceContact = contactTimeout + 1 }, CutOff},
		"cut off since the start":       {func(c *conditions) { c.sinceContact, c.confirmed = long, false }, CutOff},
		"no leader yet after the start": {func(c *conditions) { c.sinceContact, c.sinceStart, c.confirmed = long, time.Second, false }, CatchingUp},
		"returned alone":                {func(c *conditions) { c.sinceContact, c.confirmed, c.delay = long, false, time.Second }, Returned},
		"returned alone after three days": {func(c *conditions) {
			c.sinceContact, c.sinceConfirmed, c.delay = long, inventory.RetiredFor, time.Second
		}, Expired},
		"cut off for three days":             {func(c *conditions) { c.sinceContact, c.sinceConfirmed = long, inventory.RetiredFor }, Expired},
		"cut off, others have new keys":      {func(c *conditions) { c.sinceContact, c.keysReplaced = long, true }, KeysReplaced},
		"contact again, others had new keys": {func(c *conditions) { c.keysReplaced = true }, Current},
		"disk failed, nothing missed":        {func(c *conditions) { c.diskFailed = true }, Current},
		"disk failed, changes missed":        {func(c *conditions) { c.diskFailed, c.confirmed = true, false }, DiskFailed},
		"disk failed, cut off":               {func(c *conditions) { c.diskFailed, c.sinceContact = true, long }, CutOff},
		"removed":                            {func(c *conditions) { c.removed = true }, Removed},
		"removed and cut off":                {func(c *conditions) { c.removed, c.sinceContact = true, long }, Removed},
		"format too old":                     {func(c *conditions) { c.tooOld = true }, Upgrading},
		"format too old, cut off":            {func(c *conditions) { c.tooOld, c.sinceContact = true, long }, UpgradingCutOff},
		"superseded":                         {func(c *conditions) { c.superseded = true }, Superseded},
	} {
		c := conditions{sinceStart: long, confirmed: true, holderTimeout: holderTimeout(consensus.DefaultTiming())}
		tt.change(&c)
		if got := stateOf(c); got != tt.want {
			t.Errorf("%s: state %d, want %d", name, got, tt.want)
		}
	}
}

// TestRights checks the rules behind the table of rights.
func TestRights(t *testing.T) {
	for s := Unjoined; s <= Returned; s++ {
		r, ok := rights[s]
		if !ok {
			t.Errorf("state %d has no rights", s)
		}
		if r.UnknownMachines && !(r.KnownNodes && r.Newest) {
			t.Errorf("state %d: a new lease needs the newest state", s)
		}
		if r.Install != (r.Boot && s != Returned) {
			t.Errorf("state %d: only a head that has just returned boots nodes without installing them", s)
		}
		if r.KnownNodes && !r.Boot {
			t.Errorf("state %d: nodes get an address and no boot script", s)
		}
		if excluded := s == Unjoined || s == Removed || s == Superseded; excluded && (r.Member || r.Boot || r.Newest) {
			t.Errorf("state %d: a head outside of the cluster has rights", s)
		}
		if s != Removed && s != Superseded && r.Text == "" { // Monitor.Excluded describes these two
			t.Errorf("state %d has no text", s)
		}
	}
}

// TestTimeouts checks the relations between the timeouts.
func TestTimeouts(t *testing.T) {
	for name, timing := range map[string]consensus.Timing{"default": consensus.DefaultTiming(), "tests": consensus.TestTiming()} {
		holder := holderTimeout(timing)
		if fastest := timing.Probe * time.Duration(1+timing.Suspicion); holder >= fastest {
			t.Errorf("%s: a DHCP holder answers for %s, but gossip can report it as failed after %s", name, holder, fastest)
		}
		if holder < timing.Heartbeat {
			t.Errorf("%s: a DHCP holder is silent after %s, before it can notice the loss of the leader", name, holder)
		}
		if contactTimeout <= timing.Heartbeat+timing.Election {
			t.Errorf("%s: a head is cut off during an election", name)
		}
	}
}
