package bmc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bougou/go-ipmi/pkg/types"
)

// Boot is the argument of [NextBoot].
type Boot struct {
	Device Device
	// Persistent selects the device for all further boots.
	Persistent bool
	// Firmware is the boot mode. "" keeps the mode that the BMC reports.
	Firmware Firmware
}

// Device is a source from which a machine boots.
type Device string

// The boot devices.
const (
	PXE      Device = "pxe"
	Disk     Device = "disk"
	CD       Device = "cd"
	Setup    Device = "setup" // the setup of the firmware
	NoDevice Device = "none"  // the boot order of the firmware
)

// Firmware is a boot mode.
type Firmware string

// The boot modes.
const (
	UEFI Firmware = "uefi"
	BIOS Firmware = "bios"
)

// Validate returns an error for an unknown device or mode.
func (b Boot) Validate() error {
	if _, ok := deviceSelectors[b.Device]; !ok {
		return fmt.Errorf("%q is not a boot device: choose from pxe, disk, cd, setup, none", b.Device)
	}
	if !slices.Contains([]Firmware{"", UEFI, BIOS}, b.Firmware) {
		return fmt.Errorf("%q is not a boot mode: choose from uefi, bios", b.Firmware)
	}
	return nil
}

// The boot options of IPMI (§28.12, table 28-14).
const (
	setBootOptions, getBootOptions = 0x08, 0x09
	validBitClearing, bootFlags    = 3, 5 // parameters

	keepAfterTimeout = 1 << 3 // otherwise the BMC forgets the device if the machine does not restart within a minute

	flagsValid, flagsPersistent, flagsEFI = 1 << 7, 1 << 6, 1 << 5
	selectorMask                          = 0x3c
)

var deviceSelectors = map[Device]byte{NoDevice: 0, PXE: 1 << 2, Disk: 2 << 2, CD: 5 << 2, Setup: 6 << 2}

// nextBoot sets the boot flags, and reads them back. Many BMCs return only the device, or lack the boot mode.
func (s *session) nextBoot(ctx context.Context, b Boot) (verified bool, _ error) {
	present, _, err := s.bootFlags(ctx)
	if err != nil && !errors.As(err, new(*refusal)) {
		return false, err
	}
	flags := b.flags(present)
	if _, err := s.chassis(ctx, setBootOptions, validBitClearing, keepAfterTimeout); err != nil && !errors.As(err, new(*refusal)) { // optional
		return false, err
	}
	if _, err := s.chassis(ctx, setBootOptions, bootFlags, flags, deviceSelectors[b.Device], 0, 0, 0); err != nil {
		return false, err
	}
	shown, selector, err := s.bootFlags(ctx)
	if err != nil {
		return false, err
	}
	wrong := (shown ^ flags) & (flagsValid | flagsPersistent | flagsEFI)
	unreported := flags & flagsEFI
	if shown == 0 {
		unreported = flags
	}
	if b.Device == NoDevice { // the flags have no effect
		wrong = 0
	}
	if selector != deviceSelectors[b.Device] || wrong&^unreported != 0 {
		return false, fmt.Errorf("%s %w: change the boot order in the setup of the firmware", s.addr(), errDiscarded)
	}
	return wrong&^flagsValid == 0, nil
}

// flags returns the first byte of the boot flags.
func (b Boot) flags(present byte) byte {
	flags := byte(flagsValid)
	if b.Firmware == UEFI || b.Firmware == "" && present&flagsEFI != 0 {
		flags |= flagsEFI
	}
	if b.Persistent {
		flags |= flagsPersistent
	}
	return flags
}

func (s *session) bootFlags(ctx context.Context) (flags, selector byte, _ error) {
	data, err := s.chassis(ctx, getBootOptions, bootFlags, 0, 0)
	switch {
	case err != nil:
		return 0, 0, err
	case len(data) < 4: // version, parameter, flags
		return 0, 0, fmt.Errorf("%s returns only %d bytes for its boot flags", s.addr(), len(data))
	}
	return data[2], data[3] & selectorMask, nil
}

// chassis sends a command of the group Chassis.
func (s *session) chassis(ctx context.Context, command byte, data ...byte) ([]byte, error) {
	return s.raw(ctx, types.NetFnChassisRequest, command, data)
}

// raw sends a command, and returns the answer after the completion code.
func (s *session) raw(ctx context.Context, group types.NetFn, command byte, data []byte) (answer []byte, _ error) {
	err := s.try(ctx, func() error {
		r, err := s.client.RawCommand(ctx, group, command, data, string(s.op))
		if err == nil {
			answer = r.Response
		}
		return err
	})
	return answer, err
}
