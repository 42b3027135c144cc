// Package bmc controls the power, the next boot device and the identification lamp of machines through their management
// controllers (BMCs), and connects to their serial consoles.
// The protocols are IPMI 2.0 over the network (RMCP+, called lanplus in ipmitool), and Redfish. DESIGN.md describes the choice.
//
// Luna 1.2 started ipmitool for each machine, with the password on the command line, and always printed success. This
// package keeps passwords out of command lines and errors. It also checks the power state after each command: see
// [Result].
//
// Section numbers in comments refer to the IPMI specification, v2.0 revision 1.1.
package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/released"
)

const (
	// DefaultPort is the UDP port of a [Target] without a port (§13.1.2).
	DefaultPort = 623
	// DefaultTimeout limits the time of [Do] if the context has no deadline. Slow BMCs and slow machines need up to
	// 20 seconds.
	DefaultTimeout = 20 * time.Second

	maxUser     = 16 // bytes (§22.28)
	maxPassword = 20 // bytes (§22.30)
)

// Target is the BMC of one machine.
type Target struct {
	// Name is the name of the machine. Only the caller uses it.
	Name string
	// Addr is the address of the BMC. Port 0 stands for [DefaultPort].
	Addr netip.AddrPort
	// User has at most 16 bytes, and Password at most 20.
	User, Password string
	// Other is a second login for a BMC that refuses User and Password. Nil: none. With IPMI, the first attempt does not lock
	// the account, because the BMC does not count a failed login: the BMC must first prove that it knows the
	// password, and [Do] stops without this proof. For Redfish, see [Guard].
	Other *Login
	// Initial is the last login to try, such as the login of the vendor. Nil: none.
	Initial *Login
	// Redfish permits Redfish. Nil: only IPMI.
	Redfish *RedfishService
	// Boot is the argument of [NextBoot].
	Boot Boot

	further *[]Login     // after Initial; a pointer keeps Target comparable
	heard   *atomic.Bool // if not nil, set by a packet of IPMI
}

// logins returns the logins in the order of the attempts.
func (t Target) logins() []Login {
	all := []Login{{t.User, t.Password}}
	for _, l := range []*Login{t.Other, t.Initial} {
		if l != nil {
			all = append(all, *l)
		}
	}
	if t.further != nil {
		all = append(all, *t.further...)
	}
	return all
}

// With returns the target with other logins, in the order of the attempts. At least one login is necessary.
func (t Target) With(logins ...Login) Target {
	t.User, t.Password = logins[0].User, logins[0].Password
	t.Other, t.Initial = nil, nil
	t.further = new(logins[1:])
	return t
}

// Login is a user of a BMC with its password.
type Login struct{ User, Password string }

func (t Target) validate() error {
	switch {
	case !t.Addr.Addr().IsValid():
		return errors.New("the BMC has no address")
	case len(t.User) > maxUser:
		return fmt.Errorf("the BMC's user name has %d characters, IPMI takes %d", len(t.User), maxUser)
	case len(t.Password) > maxPassword: // some BMCs would truncate the password without an error
		return fmt.Errorf("the password of the BMC's user %q has %d characters, IPMI takes %d", t.User, len(t.Password), maxPassword)
	}
	return nil
}

// Op is an operation of a BMC.
type Op string

// The operations, under the names of Luna 1.2's lpower.
const (
	Status     Op = "status"     // return the power state
	On         Op = "on"         // switch the machine on
	Off        Op = "off"        // switch the machine off at once, without a shutdown of the operating system
	Reset      Op = "reset"      // restart the machine without switching it off
	Cycle      Op = "cycle"      // switch the machine off and on again
	Identify   Op = "identify"   // switch the identification lamp on; with IPMI for 255 seconds
	NoIdentify Op = "noidentify" // switch the identification lamp off
)

// The operations that lpower does not have.
const (
	NextBoot  Op = "nextboot" // select the device for the next boot: see [Target].Boot
	Inspect   Op = "inspect"  // return the [Facts], which needs Redfish
	ListPorts Op = "ports"    // return the [Facts] with the network ports
)

func (op Op) validate(t Target) error {
	switch op {
	case NextBoot:
		return t.Boot.Validate()
	case Inspect, ListPorts, ReadBIOS, ReadLog, ReadHealth:
		return nil
	}
	_, err := ParseOp(string(op))
	return err
}

var ops = []string{string(Status), string(On), string(Off), string(Shutdown), string(Reset), string(Cycle), string(Identify), string(NoIdentify)}

// ParseOp returns the operation of lpower with the name. The error lists the valid names.
func ParseOp(name string) (Op, error) {
	if !slices.Contains(ops, name) {
		return "", fmt.Errorf("%q is not an operation: choose from %s", name, strings.Join(ops, ", "))
	}
	return Op(name), nil
}

// Result is the result of an operation.
type Result struct {
	// Power is the last known power state, "on" or "off". It is "" after [Identify], [NoIdentify] and [NextBoot].
	Power string
	// Verified reports that the BMC shows the effect of the operation. Otherwise the BMC has only accepted
	// the command. Successful [Status], [On] and [Off] are always verified. [Cycle] is verified if the machine was
	// seen to be off in between. Some BMCs with IPMI do not report the lamp, or a part of [Boot]. A [Reset] is not visible.
	Verified bool
	// Other reports that the BMC accepted only the second login of the [Target].
	Other bool
	// Initial reports that the BMC accepted only the initial login of the [Target].
	Initial bool
	// Further is the index of the accepted login in the arguments of [Target.With].
	Further int
	// Redfish reports that the BMC did not work with IPMI, but accepted a login over Redfish.
	Redfish bool
	// Facts is the result of [Inspect] and [ListPorts].
	Facts *Facts
	// Reading is the result of [ReadBIOS], [ReadLog] and [ReadHealth].
	Reading *Reading
}

// The kinds of errors of [Do]. The text of an error has the details.
var (
	// ErrNoAnswer: nothing answers at the address.
	ErrNoAnswer = errors.New("the BMC does not answer")
	// ErrSlow is an [ErrNoAnswer] of a BMC that has answered, but needs more time.
	ErrSlow = fmt.Errorf("%w", ErrNoAnswer)
	// ErrLogin: the user or the password is wrong.
	ErrLogin = errors.New("the BMC refuses user and password")
	// ErrPrivilege: the user has not enough privileges for the operation.
	ErrPrivilege = errors.New("the BMC does not let the user do this")
	// ErrCipher: the BMC supports no cipher suite of this package.
	ErrCipher = errors.New("the BMC takes neither cipher suite 17 nor 3")
	// ErrNoRedfish: the operation needs Redfish, which the BMC lacks.
	ErrNoRedfish = errors.New(released.NoRedfish)
)

// connect logs in over IPMI, with the first login of the target that the BMC accepts. login is the index in
// [Target.logins].
func connect(ctx context.Context, t Target, op Op) (s *session, login int, err error) {
	var wrong, first error
	var users []string // refused
	for i, l := range t.logins() {
		t.User, t.Password = l.User, l.Password
		if err := t.validate(); err != nil {
			return nil, 0, err
		}
		if s, err = dial(ctx, t, op); !errors.Is(err, ErrLogin) {
			return s, i, err
		}
		if errors.As(err, new(wrongPassword)) {
			wrong = err
		}
		first = cmp.Or(first, err)
		users = lists.AppendNew(users, l.User)
	}
	if len(users) > 1 {
		first = fmt.Errorf("%w, and also refuses %s", first, strings.Trim(fmt.Sprintf("%q", users[1:]), "[]"))
	}
	return nil, 0, cmp.Or(wrong, first)
}

// Do executes an operation on a BMC, and waits until the BMC shows the effect: see [Result]. It stops when
// the context ends, or after [DefaultTimeout] if the context has no deadline. The error has the address of the BMC,
// and advice.
func Do(ctx context.Context, t Target, op Op) (Result, error) {
	if err := op.validate(t); err != nil {
		return Result{}, err
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, DefaultTimeout)
		defer cancel()
	}
	c, err := open(ctx, t, op)
	if err != nil {
		return Result{}, err
	}
	defer c.close()
	result, err := execute(ctx, t, op, c)
	result.Other = c.login == 1 && t.Other != nil
	result.Initial = c.login > 0 && !result.Other && t.Initial != nil
	if t.further != nil {
		result.Further = c.login
	}
	result.Redfish = c.protocol == Redfish
	return result, err
}

func execute(ctx context.Context, t Target, op Op, c connection) (Result, error) {
	switch op {
	case Status:
		power, err := c.power(ctx)
		return Result{Power: power, Verified: err == nil}, err
	case Identify, NoIdentify:
		verified, err := c.identify(ctx)
		return Result{Verified: verified}, err
	case Shutdown:
		return c.shutdown(ctx)
	case Reset:
		return c.reset(ctx)
	case Cycle:
		return c.cycle(ctx)
	case NextBoot:
		verified, err := c.nextBoot(ctx, t.Boot)
		return Result{Verified: verified}, err
	case Inspect, ListPorts:
		return inspect(ctx, t, op, c)
	case ReadBIOS, ReadLog, ReadHealth:
		return read(ctx, t, op, c)
	}
	return c.switchPower(ctx)
}
