package inventory

import (
	"errors"
	"fmt"
	"strings"

	"github.com/clustervision/luna/internal/released"
)

// Kind is the class of an [Error], for programs. The API transmits the Kind, and the exit code of the CLI depends
// on the Kind.
type Kind string

// The kinds of errors.
const (
	KindNotFound    Kind = "not-found"   // the named object does not exist
	KindExists      Kind = "exists"      // an object with the name exists
	KindInvalid     Kind = "invalid"     // the request is malformed or a value is invalid
	KindInUse       Kind = "in-use"      // objects depend on the named object
	KindRefused     Kind = "refused"     // the request is valid, but the state does not allow the change
	KindDenied      Kind = "denied"      // the caller has no permission
	KindUnavailable Kind = "unavailable" // no quorum, no leader or not a member yet: retry or repair the cluster
	KindUnknown     Kind = "unknown"     // the result is unknown: the command may have been applied
	KindInternal    Kind = "internal"    // a fault of the head: disk, missing tool, bug
)

// Error is an error with a message for administrators. Error is a replicated result of a command, and the API
// transmits every field.
type Error struct {
	Kind   Kind     `json:"kind"`
	Object string   `json:"object,omitempty"` // type of the object: "node", "network", ...
	Name   string   `json:"name,omitempty"`   // name of the object, if known
	Text   string   `json:"message"`          // the problem and the solution, in one line
	Users  []string `json:"users,omitempty"`  // for KindInUse: the dependent objects, as "[type/name]"
}

func (e *Error) Error() string {
	if len(e.Users) == 0 {
		return e.Text
	}
	return e.Text + " " + strings.Join(e.Users, " ")
}

// Is reports whether target is a sentinel of the same kind, for errors.Is.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Text == "" && t.Kind == e.Kind
}

// The sentinels for errors.Is, as in errors.Is(err, ErrNotFound).
var (
	ErrNotFound    = &Error{Kind: KindNotFound}
	ErrExists      = &Error{Kind: KindExists}
	ErrInvalid     = &Error{Kind: KindInvalid}
	ErrRefused     = &Error{Kind: KindRefused}
	ErrDenied      = &Error{Kind: KindDenied}
	ErrUnavailable = &Error{Kind: KindUnavailable}
	ErrUnknown     = &Error{Kind: KindUnknown}
)

// AsError returns the *Error in the chain of err, or a new Error of KindInternal.
func AsError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{Kind: KindInternal, Text: err.Error()}
}

// Errorf returns an error about an object.
func Errorf(kind Kind, object, name, format string, args ...any) *Error {
	return &Error{Kind: kind, Object: object, Name: name, Text: fmt.Sprintf(format, args...)}
}

// NotFound returns the error for a missing object, with the text of Luna 1.2.
func NotFound(object, name string) *Error {
	return Errorf(KindNotFound, object, name, "%s", released.NotFound(object, name))
}

// Exists returns the error for an object that exists already, with the text of Luna 1.2.
func Exists(object, name string) *Error {
	return Errorf(KindExists, object, name, "%s", released.Exists(name))
}

func invalid(object, name, format string, args ...any) error {
	return Errorf(KindInvalid, object, name, format, args...)
}
