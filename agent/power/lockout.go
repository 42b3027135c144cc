package power

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

// This file keeps wrong passwords from locking an account.

const (
	// firstLoginPause is the time in which a BMC does not get a refused login again. Each further refusal multiplies the
	// pause by four, up to maxLoginPause.
	firstLoginPause = 2 * time.Minute
	maxLoginPause   = 24 * time.Hour
	// The strictest BMCs lock an account at the third failure, and forget the failures after quietTime at the latest.
	safeRefusals = 2
	quietTime    = 15 * time.Minute
	// maxRefused limits the stored refusals of a BMC.
	maxRefused = 16
)

// refusals sums up the refusals of a BMC for one login.
type refusals struct {
	own         inventory.RefusedLogin
	ofUser, all int
	last        time.Time
}

func refusalsOf(l bmc.Login, refused []inventory.RefusedLogin) refusals {
	var sum refusals
	sum.own.Login = fmt.Sprintf("%.8x", sha256.Sum256([]byte(l.User+"\x00"+l.Password)))
	for _, r := range refused {
		if r.Login == sum.own.Login {
			sum.own = r
		}
		if r.Login == sum.own.Login || r.User == l.User {
			sum.ofUser += r.Count
		}
		if r.At.After(sum.last) {
			sum.last = r.At
		}
		sum.all += r.Count
	}
	return sum
}

// Login records refused logins, and pauses them.
func (g *guard) Login(ctx context.Context, l bmc.Login, try func() error) error {
	unlock, err := g.lock(ctx, g.node.ID)
	if err != nil {
		return err
	}
	defer unlock()
	sum := refusalsOf(l, g.state(g.node.ID).Refused)
	if err := g.permit(l, sum, g.mesh.Clocks.Now()); err != nil {
		return err
	}
	err = try()
	same := func(r inventory.RefusedLogin) bool { return r.Login == sum.own.Login }
	switch {
	case err == nil: // the BMC resets the count of the user
		g.forgive(l)
		g.outdated = g.state(g.node.ID).Refused
	case errors.Is(err, bmc.ErrLogin):
		refusal := inventory.RefusedLogin{Login: sum.own.Login, Count: sum.own.Count + 1, At: g.mesh.Clocks.Now().UTC(), User: l.User}
		g.update(g.node.ID, func(s *inventory.RedfishState) {
			s.Refused = append(slices.DeleteFunc(s.Refused, same), refusal)
			s.Refused = s.Refused[max(0, len(s.Refused)-maxRefused):]
		})
		if g.inSetup {
			g.saveOwn(ctx)
		}
	}
	return err
}

// forgive forgets the refusals of the user of a login.
func (g *guard) forgive(l bmc.Login) {
	hash := refusalsOf(l, nil).own.Login
	g.update(g.node.ID, func(s *inventory.RedfishState) {
		s.Refused = slices.DeleteFunc(s.Refused, func(r inventory.RefusedLogin) bool { return r.Login == hash || r.User == l.User })
	})
}

// isOutdated reports whether the BMC has accepted the login of the operation after a refusal.
func (g *guard) isOutdated(r inventory.RefusedLogin) bool {
	return slices.ContainsFunc(g.outdated, func(old inventory.RefusedLogin) bool { return old.Login == r.Login && old.At.Equal(r.At) })
}

// permit returns an error if the BMC must not get a login now.
func (g *guard) permit(l bmc.Login, sum refusals, now time.Time) error {
	guess := slices.Contains(g.guesses, l)
	repeated := sum.own.Count > 0 && l != g.written
	retry := g.retry && (!g.inSetup || !repeated) // a setup has many logins, so its option adds only untried logins
	fromSheet := l.Password != "" && l.Password == g.node.BMCPassword
	if retry && !guess && (!g.inSetup || fromSheet) {
		return nil
	}
	var left time.Duration
	if sum.ofUser >= safeRefusals || repeated && sum.all >= safeRefusals {
		left = quietTime - now.Sub(sum.last)
	}
	if repeated {
		left = max(left, loginPause(sum.own.Count)-now.Sub(sum.own.At))
	}
	next := "the next attempt is in " + plural.Count(int(left.Minutes())+1, "minute", "minutes")
	switch {
	case repeated && (g.background || fromSheet), guess && sum.all >= safeRefusals && !retry: // time does not correct a sheet
		next = "Luna does not repeat the login"
	case left <= 0:
		return nil
	}
	if !g.inSetup || fromSheet && !guess { // otherwise the option would send another login, which is probably wrong
		next += fmt.Sprintf(". If you are sure that the password is right now, use `luna node bmc %s --retry`", g.node.Name)
	}
	return fmt.Errorf("%w: the last login of user %q has failed. To keep the account unlocked, %s", bmc.ErrLogin, l.User, next)
}

// leastRefused sorts logins by the number of refusals. Repeated commands then reach all logins.
func (g *guard) leastRefused(logins []bmc.Login) []bmc.Login {
	refused := g.state(g.node.ID).Refused
	slices.SortStableFunc(logins, func(a, b bmc.Login) int {
		return refusalsOf(a, refused).own.Count - refusalsOf(b, refused).own.Count
	})
	return logins
}

// loginPause returns the pause after a number of refusals.
func loginPause(refusals int) time.Duration {
	pause := firstLoginPause
	for ; refusals > 1 && pause < maxLoginPause; refusals-- {
		pause *= 4
	}
	return min(pause, maxLoginPause)
}
