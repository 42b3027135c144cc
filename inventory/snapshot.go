package inventory

import (
	"bufio"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
)

// header is the first line of a snapshot.
type header struct {
	Format  string `json:"format"`
	Version int    `json:"v"`
	Index   uint64 `json:"index"`
}

const snapshotFormat = "luna-inventory"

// tableOrder lists the tables in the order of a snapshot.
var tableOrder = []string{
	tSequence, tCluster, tNetwork, tOSImage, tVersion, tBMCSetup, tGroup, tSwitch, tOtherDev, tNode, tStatus, tHead, tCredential, tInvite,
	tLease, tRetired, tDeleted, tBMC, tOwner, tLog, tReceipt, tAccount, tFile, tHardware, tRedfish, tProof, tAttempt, tTest, tUsed,
	tNetboot, tUpload, tPromoted, tStaging,
}

// tables maps the names of the tables to the types of their objects.
var tables = map[string]reflect.Type{
	tSequence: reflect.TypeFor[Sequence](), tCluster: reflect.TypeFor[Cluster](), tNetwork: reflect.TypeFor[Network](),
	tOSImage: reflect.TypeFor[OSImage](), tVersion: reflect.TypeFor[ImageVersion](), tBMCSetup: reflect.TypeFor[BMCSetup](),
	tGroup: reflect.TypeFor[Group](), tSwitch: reflect.TypeFor[Switch](), tOtherDev: reflect.TypeFor[OtherDev](), tNode: reflect.TypeFor[Node](),
	tStatus: reflect.TypeFor[Status](), tHead: reflect.TypeFor[Head](), tCredential: reflect.TypeFor[Credential](), tInvite: reflect.TypeFor[Invite](),
	tLease: reflect.TypeFor[Lease](), tRetired: reflect.TypeFor[Retired](), tDeleted: reflect.TypeFor[DeletedVersion](), tBMC: reflect.TypeFor[BMCRecord](),
	tOwner: reflect.TypeFor[Owner](), tLog: reflect.TypeFor[Entry](), tReceipt: reflect.TypeFor[Receipt](),
	tAccount: reflect.TypeFor[Account](), tFile: reflect.TypeFor[File](), tHardware: reflect.TypeFor[HardwareRecord](), tRedfish: reflect.TypeFor[RedfishState](),
	tProof: reflect.TypeFor[Proof](), tAttempt: reflect.TypeFor[Attempt](), tTest: reflect.TypeFor[TestRecord](),
	tUsed: reflect.TypeFor[UsedAddress](), tNetboot: reflect.TypeFor[Netboot](), tUpload: reflect.TypeFor[Upload](),
	tPromoted: reflect.TypeFor[PromotedFile](), tStaging: reflect.TypeFor[Staging](),
}

// tableNames maps the types of objects to the names of their tables.
var tableNames = func() map[reflect.Type]string {
	names := map[reflect.Type]string{}
	for name, t := range tables {
		names[t] = name
	}
	return names
}()

// WriteTo writes the state as lines of JSON, in a deterministic order. The snapshot has the format version of the
// cluster, so every head can read the snapshot, including heads with an older release.
func (inv *Inventory) WriteTo(w io.Writer) (int64, error) {
	b := bufio.NewWriterSize(w, 1<<16)
	n := &counter{w: b}
	if err := json.NewEncoder(n).Encode(header{snapshotFormat, inv.Format(), inv.Index}); err != nil {
		return n.n, err
	}
	for _, table := range tableOrder {
		for o := range inv.scan(table, "id", nil) {
			// A record has an object and the name of its table. An encoder would parse the JSON of the object again.
			if _, err := fmt.Fprintf(n, `{"t":"%s","o":%s}`+"\n", table, []byte(inv.Marshal(o))); err != nil {
				return n.n, err
			}
		}
	}
	return n.n, b.Flush()
}

// singlePass has the rules of encoding/json, but not its errors, for which a decoder checks the syntax of each value in a separate pass.
var singlePass = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// Read returns the state in a snapshot of WriteTo.
func Read(r io.Reader) (*Inventory, error) {
	inv, err := readSnapshot(bufio.NewReaderSize(r, 1<<16))
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return inv, nil
}

func readSnapshot(r io.Reader) (*Inventory, error) {
	dec := jsontext.NewDecoder(r, singlePass)
	var h header
	if err := jsonv2.UnmarshalDecode(dec, &h); err != nil {
		return nil, err
	}
	if h.Format != snapshotFormat {
		return nil, fmt.Errorf("the data is %q, not %s", h.Format, snapshotFormat)
	}
	if err := checkFormat(h.Version); err != nil {
		return nil, err
	}
	tx := Empty().Begin()
	defer tx.Abort()
	for {
		err := expectToken(dec, jsontext.BeginObject)
		if errors.Is(err, io.EOF) {
			return tx.Commit(h.Index), nil
		}
		if err == nil {
			err = readRecord(dec, tx)
		}
		if err != nil {
			return nil, err
		}
	}
}

// readRecord reads a record after its first brace. With a struct for the record, the decoder would parse each object twice.
func readRecord(dec *jsontext.Decoder, tx *Tx) error {
	var table string
	if err := readMember(dec, "t", &table); err != nil {
		return err
	}
	t, ok := tables[table]
	if !ok {
		return fmt.Errorf("table %q is unknown to this agent", table)
	}
	o := reflect.New(t).Interface()
	if err := readMember(dec, "o", o); err != nil {
		return fmt.Errorf("%s: %w", table, err)
	}
	tx.put(table, o)
	return expectToken(dec, jsontext.EndObject)
}

func readMember(dec *jsontext.Decoder, name string, value any) error {
	if err := expectToken(dec, jsontext.String(name)); err != nil {
		return err
	}
	return jsonv2.UnmarshalDecode(dec, value)
}

// expectToken reads a token. It returns io.EOF only between two records.
func expectToken(dec *jsontext.Decoder, want jsontext.Token) error {
	got, err := dec.ReadToken()
	if err != nil {
		return err
	}
	if got.Kind() != want.Kind() || got.String() != want.String() {
		return fmt.Errorf("a record has %v in the place of %v", got, want)
	}
	return nil
}

type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}
