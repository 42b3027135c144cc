package dhcp

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/net/ipv6"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/internal/sleep"
)

const (
	// A segment has no router after routerTries solicitations in a row, each without an answer within routerWait. A router may delay
	// its answer for 3.5 s (RFC 4861 §6.2.6).
	routerTries = 4
	routerWait  = time.Second
	// routerPause is the time after which a head checks its result again.
	routerPause = 30 * time.Second
)

// headMark is a nonce option (RFC 3971), which routers ignore. Heads do not answer solicitations with this option.
const headMark = "\x0e\x01luna\x00\x00"

var headSolicitation = append([]byte{byte(ipv6.ICMPTypeRouterSolicitation), 0, 0, 0, 0, 0, 0, 0}, headMark...)

// routerWatch finds out whether a router sends advertisements on a segment. The setting gateway cannot tell: a router can be silent,
// or unknown to Luna. Each head watches all the time, so a new holder can answer at once.
type routerWatch struct {
	mu         sync.Mutex
	unanswered int        // solicitations since the last advertisement
	heard      bool       // since the last solicitation
	unmanaged  netip.Addr // a router that has advertised without the managed flag since the last report
}

func (w *routerWatch) isAbsent() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unanswered >= routerTries
}

// hear records an advertisement.
func (w *routerWatch) hear(message []byte, from sender) {
	if from.addr == Advertiser {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unanswered = 0
	w.heard = true
	if message[flagsOffset]&flagManaged == 0 {
		w.unmanaged = from.addr
	}
}

// run solicits advertisements and reports the problem with the router, until ctx ends.
func (w *routerWatch) run(ctx context.Context, solicit func() error, report func(error)) {
	defer report(nil)
	for ctx.Err() == nil {
		err := solicit()
		_ = sleep.For(ctx, routerWait)
		if err != nil {
			report(fmt.Errorf("this head cannot look for an IPv6 router (%w): allow ICMPv6, and give the device a link-local address", err))
			continue
		}
		if isCertain, problem := w.count(); isCertain {
			report(problem)
			_ = sleep.For(ctx, routerPause)
		}
	}
}

// count ends the wait after a solicitation.
func (w *routerWatch) count() (isCertain bool, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.heard {
		w.unanswered++
		return w.unanswered >= routerTries, nil
	}
	if w.unmanaged.IsValid() {
		problem = fmt.Errorf("the IPv6 router %s advertises without the managed flag, so iPXE does not ask the heads for an address: set this flag on the router", w.unmanaged)
		problem = finding.RouterNotManaged.Error(problem, finding.Subjects{"router": w.unmanaged.String()})
	}
	w.heard = false
	w.unmanaged = netip.Addr{}
	return true, problem
}
