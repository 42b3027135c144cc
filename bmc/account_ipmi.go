package bmc

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/bougou/go-ipmi/pkg/types"
)

// The commands for users, and their arguments (§22.26 to §22.30).
const (
	setUserAccess, getUserAccess, setUserName, getUserName, setUserPassword = 0x43, 0x44, 0x45, 0x46, 0x47

	presentChannel                                       = 0x0e
	changeAccess, linkAccess, ipmiMessaging              = 0x80, 0x20, 0x10
	disableUser, enableUser, storePassword, testPassword = 0, 1, 2, 3
	longPassword                                         = 0x80 // with the number of the user: 20 bytes instead of 16
	firstFreeUser                                        = 2    // user 1 is the anonymous user, or the first user of OpenBMC
	hiddenUser                                           = 1    // a user that logs in but is not listed: some BMCs never report the name of user 1
)

// setAccount creates or changes an administrator.
func (s *session) setAccount(ctx context.Context, want Account) error {
	id, exists, err := s.findUser(ctx, want.User, want.ID)
	if err != nil {
		return err
	}
	if !exists && want.User == s.target.User {
		id, exists = hiddenUser, true
	}
	if id == 0 {
		return fmt.Errorf("%w: %s has no room for another user: delete a user, or give the bmcsetup the name of an existing user", ErrDeclined, s.addr())
	}
	if !exists {
		if _, err := s.app(ctx, setUserName, padded(want.User, maxUser, id)...); err != nil {
			return declinedByIPMI(err)
		}
	}
	err = s.sendPassword(ctx, id, storePassword, want.Password)
	// A BMC with a history of passwords refuses the present password, which Redfish or an interrupted setup has written.
	if errors.As(err, new(*refusal)) && s.hasPassword(ctx, id, want.Password) {
		err = nil
	}
	if err != nil || want.User == s.target.User {
		return declinedByIPMI(err)
	}
	// The access comes last, so an interrupted change opens no account with an unknown password.
	if _, err := s.app(ctx, setUserPassword, padded("", maxUser, id, enableUser)...); err != nil {
		return err
	}
	_, err = s.app(ctx, setUserAccess, changeAccess|linkAccess|ipmiMessaging|presentChannel, id, byte(types.PrivilegeLevelAdministrator), 0)
	return err
}

// sendPassword stores or tests a password. A password of up to 16 bytes has the short form, which all BMCs support.
func (s *session) sendPassword(ctx context.Context, id, operation byte, password string) error {
	data := padded(password, maxUser, id, operation)
	if len(password) > maxUser {
		data = padded(password, maxPassword, id|longPassword, operation)
	}
	_, err := s.app(ctx, setUserPassword, data...)
	return err
}

// hasPassword tests a password in both forms.
func (s *session) hasPassword(ctx context.Context, id byte, password string) bool {
	long := string(padded(password, maxPassword))
	return s.sendPassword(ctx, id, testPassword, password) == nil || s.sendPassword(ctx, id, testPassword, long) == nil
}

func declinedByIPMI(err error) error {
	if errors.As(err, new(*refusal)) {
		return fmt.Errorf("%w: %w", ErrDeclined, err)
	}
	return err
}

// findUser returns the number of the user with the name. Without such a user, the result is a free number, or 0.
func (s *session) findUser(ctx context.Context, name string, preferred int) (found byte, exists bool, _ error) {
	access, err := s.userAccess(ctx, firstFreeUser)
	if err != nil {
		return 0, false, err
	}
	for id := byte(1); id <= access[0]&0x3f; id++ {
		answer, err := s.app(ctx, getUserName, id)
		const invalidField = 0xcc // the answer of many BMCs for a user without a name
		refused, isRefused := errors.AsType[*refusal](err)
		hasNoName := isRefused && (refused.code == invalidField || id < firstFreeUser)
		if err != nil && !hasNoName {
			return 0, false, err
		}
		text, _, _ := bytes.Cut(answer, []byte{0})
		if string(text) == name {
			return id, true, nil
		}
		isEmpty := len(text) == 0 || string(text) == "(Empty User)" // the name in an iLO
		isFree := isEmpty && id >= firstFreeUser
		if isFree && (found == 0 || int(id) == preferred) {
			found = id
		}
	}
	return found, false, nil
}

// userAccess returns the four bytes of Get User Access.
func (s *session) userAccess(ctx context.Context, id byte) ([]byte, error) {
	access, err := s.app(ctx, getUserAccess, presentChannel, id)
	if err == nil && len(access) < 4 {
		return nil, fmt.Errorf("%s returns only %d bytes for the access of a user", s.addr(), len(access))
	}
	return access, err
}

// padded returns the first bytes, and then the text in a field with the size.
func padded(text string, size int, first ...byte) []byte {
	field := make([]byte, size)
	copy(field, text)
	return append(first, field...)
}

// app sends a command of the group App.
func (s *session) app(ctx context.Context, command byte, data ...byte) ([]byte, error) {
	return s.raw(ctx, types.NetFnAppRequest, command, data)
}
