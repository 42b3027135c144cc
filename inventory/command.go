package inventory

import (
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// Command is a change of the inventory. A command is applied completely or not at all. Every head must get the same
// result, also when the log is replayed later. For this reason a command contains the current time, random values
// and measured values.
type Command interface {
	// Validate returns an error if the command is malformed, independent of the state.
	Validate() error
}

// since maps the names of commands to the format version that added the command. Commands of version 1 are not
// listed.
var since = map[string]int{
	"record-redfish": 8, "accept-bmc-certs": 8, "reinstall-nodes": 8,
	"record-rollout": 9, "record-tests": 9, "record-bmc-setup": 9,
	"release-addresses": 10, "select-netboot": 10, "start-netboot": 10, "record-upload": 10,
	"promote-version": 11,
	"roll-back":       12, "promote-files": 12,
}

// CheckRequest returns an error if the rules of this release refuse a new command. A head calls CheckRequest before the
// command enters the Raft log. The state machine does not repeat the check, so a later release can be stricter.
func (inv *Inventory) CheckRequest(c Command) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if a, ok := c.(Apply); ok {
		return a.Document.ValidateIn(inv)
	}
	return nil
}

// encodeCommand returns the JSON of a command for the heads of a format.
func encodeCommand(c Command, format int) ([]byte, error) {
	refuse := func(what string) ([]byte, error) {
		return nil, Errorf(KindUnavailable, "", "", "%s needs a newer release of Luna on all heads: upgrade all heads, and remove lost heads (`luna status` shows the versions)", what)
	}
	if since[Verb(c)] > format {
		return refuse("this change")
	}
	body, lost, err := marshalFormat(c, format)
	if err != nil {
		return nil, fmt.Errorf("encode command %s: %w", Verb(c), err)
	}
	switch c.(type) {
	case PublishVersion, RecordHolder, RecordStatus, RecordBMCs, LeaseAddress, AdmitHead, UpdateHead, AssignDuties, Advance:
		// Heads make these commands, and must work during an upgrade. The new fields are left out.
	default:
		if lost != "" {
			return refuse("the field " + lost)
		}
	}
	return body, nil
}

// Envelope is a command with metadata, as an entry of the Raft log.
type Envelope struct {
	Version int       `json:"v"`       // format version; 0 means FormatVersion
	Request string    `json:"request"` // random ID; a command that arrives twice is applied once
	At      time.Time `json:"at"`      // time of the request, by the clock of the head that received the request
	Asker
	Command Command `json:"-"`
}

// Asker identifies the sender of a command.
type Asker struct {
	By   string `json:"by,omitempty"`   // name of a credential, a user or a head
	From string `json:"from,omitempty"` // IP address, or the head whose local socket was used
	// Automatic marks a command that no person has caused, not even through a rollout or the boot menu.
	Automatic bool `json:"automatic,omitempty" since:"11"`
}

type wireEnvelope struct {
	Envelope
	Type   string          `json:"type"`
	Body   json.RawMessage `json:"command"`
	Packed []byte          `json:"gzip,omitempty" since:"3"` // instead of a large Body
}

// verbs maps the names of the commands in the Raft log to their types. A released name never changes.
var verbs = map[string]reflect.Type{
	"init-cluster":      reflect.TypeFor[InitCluster](),
	"set-up-cluster":    reflect.TypeFor[SetUpCluster](),
	"delete-cluster":    reflect.TypeFor[DeleteCluster](),
	"apply":             reflect.TypeFor[Apply](),
	"rename":            reflect.TypeFor[Rename](),
	"claim-node":        reflect.TypeFor[ClaimNode](),
	"reinstall-nodes":   reflect.TypeFor[ReinstallNodes](),
	"select-netboot":    reflect.TypeFor[SelectNetboot](),
	"start-netboot":     reflect.TypeFor[StartNetboot](),
	"record-upload":     reflect.TypeFor[RecordUpload](),
	"undo":              reflect.TypeFor[UndoChange](),
	"publish-version":   reflect.TypeFor[PublishVersion](),
	"promote-version":   reflect.TypeFor[PromoteVersion](),
	"roll-back":         reflect.TypeFor[RollBack](),
	"promote-files":     reflect.TypeFor[PromoteFiles](),
	"record-holder":     reflect.TypeFor[RecordHolder](),
	"delete-version":    reflect.TypeFor[DeleteVersion](),
	"issue-credential":  reflect.TypeFor[IssueCredential](),
	"revoke-credential": reflect.TypeFor[RevokeCredential](),
	"record-status":     reflect.TypeFor[RecordStatus](),
	"record-bmcs":       reflect.TypeFor[RecordBMCs](),
	"record-bmc-setup":  reflect.TypeFor[RecordBMCSetup](),
	"record-rollout":    reflect.TypeFor[RecordRollout](),
	"record-tests":      reflect.TypeFor[RecordTests](),
	"record-redfish":    reflect.TypeFor[RecordRedfish](),
	"accept-bmc-certs":  reflect.TypeFor[AcceptCertificates](),
	"create-invite":     reflect.TypeFor[CreateInvite](),
	"admit-head":        reflect.TypeFor[AdmitHead](),
	"update-head":       reflect.TypeFor[UpdateHead](),
	"change-head":       reflect.TypeFor[ChangeHead](),
	"remove-head":       reflect.TypeFor[RemoveHead](),
	"assign-duties":     reflect.TypeFor[AssignDuties](),
	"adopt-cluster":     reflect.TypeFor[AdoptCluster](),
	"lease-address":     reflect.TypeFor[LeaseAddress](),
	"release-addresses": reflect.TypeFor[ReleaseAddresses](),
	"advance":           reflect.TypeFor[Advance](),
	"rotate-keys":       reflect.TypeFor[RotateKeys](),
}

// Verb returns the name of a command in the Raft log and in the audit log.
func Verb(c Command) string {
	t := reflect.TypeOf(c)
	for name, v := range verbs {
		if v == t {
			return name
		}
	}
	return ""
}

// Encode returns the envelope as data for the Raft log. Encode fails if the command needs a newer format version
// than the version of the envelope.
func (e Envelope) Encode() ([]byte, error) {
	if e.Version == 0 {
		e.Version = FormatVersion
	}
	verb := Verb(e.Command)
	if verb == "" {
		return nil, fmt.Errorf("encode command: %T is not in the set of commands", e.Command)
	}
	body, err := encodeCommand(e.Command, e.Version)
	if err != nil {
		return nil, err
	}
	e.Automatic = e.Automatic && hasAutomatic(e.Version)
	w := wireEnvelope{Envelope: e, Type: verb, Body: body}
	if err := w.pack(); err != nil {
		return nil, fmt.Errorf("encode command %s: %w", verb, err)
	}
	return json.Marshal(w)
}

// Decode parses the output of Encode. The agent must stop after an error, such as an unknown command: a head that
// skips a command has a different state than the remaining heads.
func Decode(b []byte) (Envelope, error) {
	var w wireEnvelope
	if err := json.Unmarshal(b, &w); err != nil {
		return Envelope{}, fmt.Errorf("decode command: %w", err)
	}
	if err := checkFormat(w.Version); err != nil {
		return Envelope{}, fmt.Errorf("decode command: %w", err)
	}
	t, ok := verbs[w.Type]
	if !ok {
		return Envelope{}, fmt.Errorf("decode command: %q is unknown to this agent: upgrade luna on this head", w.Type)
	}
	c := reflect.New(t)
	body, err := w.body()
	if err == nil {
		err = json.NewDecoder(body).Decode(c.Interface())
	}
	if err != nil {
		return Envelope{}, fmt.Errorf("decode command %s: %w", w.Type, err)
	}
	e := w.Envelope
	e.Command = c.Elem().Interface().(Command)
	return e, nil
}

// Result is the result of a command: a value or an error.
type Result struct {
	Value json.RawMessage `json:"value,omitempty"`
	Entry uint64          `json:"entry,omitempty"` // ID of the log entry; 0 if no object of an administrator changed
	Error *Error          `json:"error,omitempty"`
}

// Into decodes the value into v, or returns the error of the command.
func (r Result) Into(v any) error {
	if r.Error != nil {
		return r.Error
	}
	if v == nil || len(r.Value) == 0 {
		return nil
	}
	return json.Unmarshal(r.Value, v)
}
