package bmc

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/clustervision/luna/plan"
)

// The operations of Set User Password, and the sizes of a password in bytes (22.30).
const (
	storePassword, testPassword   = 2, 3
	shortPassword, maxBMCPassword = 16, 20
)

// password sets the password of the user, and lets the BMC test it.
func (b bmcSetup) password(ctx context.Context, p plan.BMC) error {
	if len(p.Password) > maxBMCPassword {
		return fmt.Errorf("the password of the BMC's user %q has %d characters, but IPMI supports %d", p.User, len(p.Password), maxBMCPassword)
	}
	refused := b.sendPassword(ctx, p.UserID, storePassword, p.Password)
	failed := b.testPassword(ctx, p.UserID, p.Password)
	switch {
	case refused == nil && failed == nil:
		return nil
	case refused == nil:
		return fmt.Errorf("the BMC has accepted the password of user %d, but does not confirm it: try `luna node bmc NODE --setup`: %w", p.UserID, failed)
	case failed == nil && b.testPassword(ctx, p.UserID, rand.Text()[:shortPassword]) != nil:
		return nil // a BMC with a history refuses its present password, and its test is a real one
	}
	return fmt.Errorf("set the password of the BMC's user %d: %w", p.UserID, refused)
}

// testPassword returns nil if the BMC confirms a password. A BMC can store a short password in the long form.
func (b bmcSetup) testPassword(ctx context.Context, id int, password string) error {
	err := b.sendPassword(ctx, id, testPassword, password)
	if err != nil && len(password) <= shortPassword {
		return b.sendPassword(ctx, id, testPassword, password+strings.Repeat("\x00", maxBMCPassword-len(password)))
	}
	return err
}

// sendPassword sends Set User Password. Any user of this machine can read arguments, so ipmitool reads the command from its standard
// input. The command has the password as bytes, because ipmitool has its own rules to split a line into words.
func (b bmcSetup) sendPassword(ctx context.Context, id, operation int, password string) error {
	const longForm = 0x80
	data := make([]byte, shortPassword)
	if len(password) > shortPassword {
		id |= longForm
		data = make([]byte, maxBMCPassword)
	}
	copy(data, password)
	var line strings.Builder
	fmt.Fprintf(&line, "raw 0x06 0x47 0x%02x 0x%02x", id, operation)
	for _, c := range data {
		fmt.Fprintf(&line, " 0x%02x", c)
	}
	line.WriteByte('\n')
	_, err := b.callWithInput(ctx, line.String(), "exec", "/proc/self/fd/0")
	return err
}
