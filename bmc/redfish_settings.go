package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/stmcginnis/gofish/schemas"

	"github.com/clustervision/luna/internal/sleep"
)

// This file changes the next boot device and the identification light. Some BMCs accept a change and discard it, so each
// change is read back.

// readBackPauses are the pauses between the attempts to read a change back. Some BMCs show a change late.
var readBackPauses = []time.Duration{0, 200 * time.Millisecond, 800 * time.Millisecond}

// lateReads is the number of further reads, one per second, after a BMC seems to have discarded all forms of a boot override.
const lateReads = 5

// errDiscarded is a change that the BMC has accepted, but does not show.
var errDiscarded = errors.New("has accepted the change, but has not stored it")

// change changes a resource, and reads the resource until shows returns true. The result is the last state of the resource.
func (w *wire) change(ctx context.Context, r *resource, properties any, shows func(*resource) bool) (*resource, error) {
	failed := w.patch(ctx, r, properties)
	if failed != nil && !errors.Is(failed, errUnknown) {
		return r, failed
	}
	for _, pause := range readBackPauses {
		_ = sleep.For(ctx, pause) // after the end of ctx, get fails
		now, err := w.get(ctx, r.link)
		if err != nil {
			return r, cmp.Or(failed, err)
		}
		if r = now; shows(r) {
			return r, nil
		}
	}
	return r, cmp.Or(failed, fmt.Errorf("%s %w", w.addr, errDiscarded))
}

// declined reports whether a change had no effect, and can work in another form or at another resource.
func declined(err error) bool {
	return errors.Is(err, errDiscarded) ||
		slices.Contains([]int{http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotImplemented}, statusOf(err))
}

// override is the boot source override of a computer system.
type override struct {
	Target  string   `json:"BootSourceOverrideTarget,omitempty"`
	Enabled string   `json:"BootSourceOverrideEnabled,omitempty"`
	Mode    string   `json:"BootSourceOverrideMode,omitempty"`
	Allowed []string `json:"BootSourceOverrideTarget@Redfish.AllowableValues,omitempty"`
}

// shownBy reports whether a resource has the values that are set in o. The resource can lack the mode.
func (o override) shownBy(r *resource) bool {
	return cmp.Or(o.Target, r.Boot.Target) == r.Boot.Target && o.Enabled == r.Boot.Enabled && cmp.Or(o.Mode, r.Boot.Mode) == cmp.Or(r.Boot.Mode, o.Mode)
}

var (
	overrideTargets = map[Device]string{PXE: "Pxe", Disk: "Hdd", CD: "Cd", Setup: "BiosSetup"}
	overrideModes   = map[Firmware]string{UEFI: "UEFI", BIOS: "Legacy"}
	// futureState finds the link in the error with which the firmware of AMI names the resource for the override.
	futureState = regexp.MustCompile(`FutureState URI ?\(([^)]+)\)`)
)

func (r *redfish) nextBoot(ctx context.Context, b Boot) (verified bool, _ error) {
	shown, err := r.overrideBoot(ctx, b)
	hidesMode := overrideModes[b.Firmware] != "" && shown.Mode == ""
	return err == nil && !hidesMode, err
}

// overrideBoot sets the override. The result is the override that the BMC shows.
func (r *redfish) overrideBoot(ctx context.Context, b Boot) (override, error) {
	system, err := r.system(ctx)
	if err != nil {
		return override{}, err
	}
	want := override{Target: overrideTargets[b.Device], Enabled: "Once"}
	switch allowed := system.Boot.Allowed; {
	case b.Device == NoDevice:
		want.Enabled = "Disabled"
	case len(allowed) > 0 && !slices.Contains(allowed, want.Target):
		return override{}, fmt.Errorf("%s cannot boot the machine from %q: it allows the targets %s", r.addr, b.Device, printable(fmt.Sprint(allowed)))
	case b.Persistent:
		want.Enabled = "Continuous"
	}
	want.Mode = cmp.Or(overrideModes[b.Firmware], system.Boot.Mode)
	shown, err := r.placeOverride(ctx, system, want)
	if !errors.Is(err, errDiscarded) {
		return shown, err
	}
	ctx, cancel := withReserve(ctx)
	defer cancel()
	for range lateReads {
		_ = sleep.For(ctx, time.Second) // after the end of ctx, get fails
		now, failed := r.get(ctx, system.link)
		if failed != nil {
			break
		}
		if want.shownBy(now) {
			return now.Boot, nil
		}
	}
	return shown, err
}

// placeOverride sets the override in the computer system. If the system declines, placeOverride uses the resource for future settings.
func (r *redfish) placeOverride(ctx context.Context, system *resource, want override) (override, error) {
	shown, err := r.setOverride(ctx, system, want, system.Boot.Mode)
	future := system.Settings.SettingsObject.String()
	if f, ok := errors.AsType[*failure](err); ok && future == "" {
		if m := futureState.FindStringSubmatch(f.message()); m != nil {
			future = m[1]
		}
	}
	if !declined(err) || future == "" {
		return shown, err
	}
	settings, failed := r.get(ctx, future)
	if failed == nil {
		shown, failed = r.setOverride(ctx, settings, want, cmp.Or(settings.Boot.Mode, system.Boot.Mode))
	}
	if failed != nil {
		return shown, fmt.Errorf("%w; %w", err, failed)
	}
	return shown, nil
}

// setOverride sends only the necessary properties, because an iLO refuses others. Supermicro resets a mode that is not sent.
// Such a BMC gets a second request with the mode.
func (r *redfish) setOverride(ctx context.Context, at *resource, want override, mode string) (override, error) {
	minimal := want
	if want.Mode == mode {
		minimal.Mode = ""
	}
	at, err := r.change(ctx, at, map[string]any{"Boot": minimal}, want.shownBy)
	if errors.Is(err, errDiscarded) && minimal.Mode != want.Mode {
		at, err = r.change(ctx, at, map[string]any{"Boot": want}, want.shownBy)
	}
	if errors.Is(err, errDiscarded) {
		return at.Boot, fmt.Errorf("%w: the boot override is %s: change the boot order in the setup of the firmware", err,
			printable(fmt.Sprintf("%q, %q, %q", at.Boot.Target, at.Boot.Enabled, at.Boot.Mode)))
	}
	return at.Boot, err
}

func (r *redfish) identify(ctx context.Context) (verified bool, _ error) {
	err := r.switchLight(ctx)
	return err == nil, err
}

// switchLight switches the light of the computer system, or of its chassis.
func (r *redfish) switchLight(ctx context.Context) error {
	system, err := r.system(ctx)
	if err != nil {
		return err
	}
	err = r.setLight(ctx, system)
	if (errors.Is(err, errNoLight) || declined(err)) && len(system.Links.Chassis) > 0 {
		chassis, failed := r.get(ctx, system.Links.Chassis[0].String())
		if failed == nil {
			failed = r.setLight(ctx, chassis)
		}
		if !errors.Is(failed, errNoLight) {
			return failed
		}
	}
	return err
}

var errNoLight = errors.New("has no identification light")

// setLight prefers LocationIndicatorActive, which has replaced IndicatorLED. BMCs support Blinking, Lit, or both.
func (r *redfish) setLight(ctx context.Context, at *resource) error {
	on := r.op == Identify
	err := fmt.Errorf("%s %w", r.addr, errNoLight)
	if at.LocationIndicatorActive != nil {
		at, err = r.change(ctx, at, map[string]any{"LocationIndicatorActive": on}, func(now *resource) bool {
			return now.LocationIndicatorActive != nil && *now.LocationIndicatorActive == on
		})
	}
	states := []schemas.IndicatorLED{schemas.OffIndicatorLED}
	if on {
		states = []schemas.IndicatorLED{schemas.BlinkingIndicatorLED, schemas.LitIndicatorLED}
	}
	for _, state := range states {
		if at.IndicatorLED != "" && (errors.Is(err, errNoLight) || declined(err)) {
			at, err = r.change(ctx, at, map[string]any{"IndicatorLED": state}, func(now *resource) bool { return slices.Contains(states, now.IndicatorLED) })
		}
	}
	return err
}
