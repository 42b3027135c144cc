package bmc

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/sleep"
	"github.com/clustervision/luna/plan"
)

// Section numbers refer to the IPMI specification, version 2.0.
const (
	privilegeAdministrator = 4
	// maxWrites is the number of writes until a value must show. Some BMCs apply a value in the background, or forget their
	// address when its source changes.
	maxWrites = 3
)

// setting is a value of the BMC.
type setting struct {
	name, want string
	set        string   // arguments of ipmitool
	values     []string // further arguments, which can contain blanks
}

// values has the present settings by name. A setting that the BMC does not show is missing.
type values map[string]string

// ensure writes the settings that differ, until the BMC shows them. A setting that the BMC does not show is written once, and is
// an error. ensure reports whether a value has changed.
func (b bmcSetup) ensure(ctx context.Context, read func() (values, error), settings ...setting) (changed bool, _ error) {
	for round := 0; ; round++ {
		have, err := read()
		if err != nil {
			return changed, err
		}
		written := false
		var unverified error
		for _, s := range settings {
			old, known := have[s.name]
			if old == s.want {
				continue
			}
			if !known && round > 0 {
				unverified = fmt.Errorf("the BMC has accepted %q for %q, but does not show the value: check it in the setup of the firmware", s.want, s.name)
				continue
			}
			if round == maxWrites {
				return changed, fmt.Errorf("the BMC has accepted %q for %q, but still has %q: change the value in the setup of the firmware", s.want, s.name, old)
			}
			b.log.Info("changing the BMC", "setting", s.name, "from", old, "to", s.want)
			if _, err := b.call(ctx, append(strings.Fields(s.set), s.values...)...); err != nil {
				return changed, err
			}
			changed, written = changed || known, true
		}
		if !written {
			return changed, unverified
		}
		if round > 0 {
			_ = sleep.For(ctx, b.pause) // after the end of ctx, read fails
		}
	}
}

// lan sets the address of the BMC, and reports whether a setting has changed.
func (b bmcSetup) lan(ctx context.Context, p plan.BMC) (changed bool, err error) {
	if !p.Address.IsValid() {
		return false, nil
	}
	if !p.Address.Addr().Is4() {
		return false, fmt.Errorf("the BMC's address %s is not IPv4", p.Address)
	}
	set := fmt.Sprintf("lan set %d ", p.NetChannel)
	address, mask := p.Address.Addr().String(), net.IP(net.CIDRMask(p.Address.Bits(), 32)).String()
	settings := []setting{
		{name: "IP Address Source", want: "Static Address", set: set + "ipsrc static"},
		{name: "IP Address", want: address, set: set + "ipaddr " + address},
		{name: "Subnet Mask", want: mask, set: set + "netmask " + mask},
	}
	if gateway := p.Gateway.String(); p.Gateway.IsValid() { // otherwise unchanged: the BMC may need a router
		settings = append(settings, setting{name: "Default Gateway IP", want: gateway, set: set + "defgw ipaddr " + gateway})
	}
	return b.ensure(ctx, func() (values, error) { return b.readLAN(ctx, p.NetChannel, settings) }, settings...)
}

// lanParameters are the numbers of the values of "lan print" (23.2).
var lanParameters = map[string]int{"IP Address": 3, "IP Address Source": 4, "Subnet Mask": 6, "Default Gateway IP": 12}

// readLAN reads the settings of a LAN channel. If "lan print" ends early, readLAN requests the missing values one by one.
func (b bmcSetup) readLAN(ctx context.Context, channel int, settings []setting) (values, error) {
	have, err := b.read(ctx, "lan", "print", strconv.Itoa(channel))
	for _, s := range settings {
		if _, known := have[s.name]; known {
			continue
		}
		switch data, failed := b.raw(ctx, 2, 0x0c, 0x02, channel, lanParameters[s.name], 0, 0); { // after the revision
		case failed != nil && len(have) == 0:
			return nil, cmp.Or(err, failed)
		case failed != nil:
		case len(data) > net.IPv4len:
			have[s.name] = net.IP(data[1 : 1+net.IPv4len]).String()
		default:
			have[s.name] = choose(data[1]&0x0f == 1, "Static Address", "not static")
		}
	}
	return have, nil
}

// remoteAccess enables IPMI over LAN and the serial console. Both need no reset. A BMC without a serial console is no error.
func (b bmcSetup) remoteAccess(ctx context.Context, p plan.BMC) error {
	const access, sol, payload = "IPMI over LAN", "serial over LAN", "serial over LAN for the user"
	_, err := b.ensure(ctx, func() (values, error) {
		on := true
		for _, kind := range []int{0x40, 0x80} { // stored and active (22.23)
			data, err := b.raw(ctx, 2, 0x06, 0x41, p.NetChannel, kind)
			if err != nil {
				return nil, err
			}
			const always = 2 // 0 is disabled, 1 only before the boot, 3 shared
			on = on && data[0]&7 >= always && data[1]&0x0f >= privilegeAdministrator
		}
		return values{access: choose(on, "on", "off")}, nil
	}, setting{name: access, want: "on", set: fmt.Sprintf("lan set %d access on", p.NetChannel)})
	errs := []error{err}
	for _, s := range []struct {
		setting
		request   []int
		byte, bit int
	}{
		{setting{name: sol, want: "on", set: fmt.Sprint("sol set enabled true ", p.NetChannel)}, []int{0x0c, 0x22, p.NetChannel, 1, 0, 0}, 1, 0},                     // 26.3
		{setting{name: payload, want: "on", set: fmt.Sprint("sol payload enable ", p.MgmtChannel, " ", p.UserID)}, []int{0x06, 0x4d, p.MgmtChannel, p.UserID}, 0, 1}, // 24.7
	} {
		_, err := b.ensure(ctx, func() (values, error) {
			data, err := b.raw(ctx, s.byte+1, s.request...)
			return values{s.name: choose(err == nil && data[s.byte]>>s.bit&1 == 1, "on", "off")}, err
		}, s.setting)
		if answered(err, codesUnsupported...) {
			b.log.Warn("the BMC lacks a setting", "setting", s.name, "err", err)
		} else if err != nil {
			errs = append(errs, fmt.Errorf("enable %s: %w", s.name, err))
		}
	}
	return errors.Join(errs...)
}

func choose(is bool, yes, no string) string {
	if is {
		return yes
	}
	return no
}

// userID returns the number of the user with the name of the plan, or else the number of the plan. A BMC selects the
// number of a user from Redfish itself, and refuses a second user with the same name.
func (b bmcSetup) userID(ctx context.Context, p plan.BMC) int {
	list, _ := b.call(ctx, "-c", "user", "list", strconv.Itoa(p.MgmtChannel)) // some BMCs end the list with an error
	for line := range strings.Lines(list) {
		number, rest, _ := strings.Cut(line, ",")
		if id, err := strconv.Atoi(number); err == nil && p.User != "" && strings.HasPrefix(rest, p.User+",") {
			return id
		}
	}
	return p.UserID
}

// user sets the administrator of the BMC, and reports whether a setting has changed.
func (b bmcSetup) user(ctx context.Context, p plan.BMC) (changed bool, err error) {
	channel, id := strconv.Itoa(p.MgmtChannel), strconv.Itoa(p.UserID)
	var isDisabled bool
	read := func() (values, error) {
		have, err := b.read(ctx, "channel", "getaccess", channel, id)
		isDisabled = have["Enable Status"] == "disabled"
		// Only the settings for a login are compared, because some BMCs do not store the rest.
		have["access of the user"] = have["Privilege Level"] + ", IPMI " + have["IPMI Messaging"]
		return have, err
	}
	renamed, err := b.ensure(ctx, read, setting{name: "User Name", want: p.User, set: "user set name " + id, values: []string{p.User}})
	if err != nil {
		return renamed, err
	}
	// The password is always written, because some BMCs accept every password in a test. Setting a password
	// needs no reset.
	if err := b.password(ctx, p); err != nil {
		return renamed, err
	}
	// Some versions of ipmitool do not show whether the user is enabled, and some BMCs show no access for a disabled user.
	if _, err := b.call(ctx, "user", "enable", id); err != nil {
		return renamed, err
	}
	changed, err = b.ensure(ctx, read, setting{
		name: "access of the user", want: "ADMINISTRATOR, IPMI enabled",
		set: fmt.Sprint("channel setaccess ", channel, " ", id, " link=on ipmi=on callin=on privilege=", privilegeAdministrator),
	})
	if err == nil && isDisabled {
		err = fmt.Errorf("the BMC has accepted the change, but user %s is still disabled: enable the user in the setup of the firmware", id)
	}
	return renamed || changed, err
}

// read runs ipmitool and parses output lines of the form "name : value", also after an error.
func (b bmcSetup) read(ctx context.Context, args ...string) (values, error) {
	text, err := b.call(ctx, args...)
	have := values{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, ":"); ok {
			have[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return have, err
}

// raw sends a network function, a command and its data, and returns an answer with at least size bytes. The output of
// "ipmitool raw" is the same in all releases.
func (b bmcSetup) raw(ctx context.Context, size int, request ...int) ([]byte, error) {
	args := []string{"raw"}
	for _, n := range request {
		args = append(args, fmt.Sprintf("0x%02x", n))
	}
	text, err := b.call(ctx, args...)
	if err != nil {
		return nil, err
	}
	data, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil || len(data) < size {
		return nil, fmt.Errorf("ipmitool %s: the answer %.40q is invalid", strings.Join(args, " "), text)
	}
	return data, nil
}
