package inventory

import (
	"fmt"
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"time"
)

// Names of the tables. The names are a part of the snapshot format and must not change.
const (
	tCluster  = "cluster"
	tNetwork  = "network"
	tOSImage  = "osimage"
	tVersion  = "version"
	tBMCSetup = "bmcsetup"
	tGroup    = "group"
	tSwitch   = "switch"
	tOtherDev = "otherdev"
	tNode     = "node"
	tStatus   = "status"
	tHead     = "head"
	tInvite   = "invite"
	tLease    = "lease"
	tRetired  = "retired"
	tDeleted  = "deleted-version"
	tBMC      = "bmc-login"
	tOwner    = "address"
	tLog      = "log"
	tReceipt  = "receipt"
	tSequence = "sequence"

	tCredential = "credential"
	tAccount    = "account"
	tFile       = "file"
	tHardware   = "hardware"
	tRedfish    = "redfish"
	tProof      = "proof"
	tAttempt    = "attempt"
	tTest       = "image-test"
	tUsed       = "used-address"
	tNetboot    = "netboot"
	tUpload     = "upload"
	tPromoted   = "promoted-file"
	tStaging    = "staging"
)

// Receipt stores the result of a command by the ID of the request. A sender repeats a command if the answer was
// lost. The Receipt prevents a second execution.
type Receipt struct {
	Request string `json:"request"`
	Seq     uint64 `json:"seq"` // order of arrival; the oldest Receipt is deleted first
	Result  Result `json:"result"`
}

// Sequence contains the counters of the state.
type Sequence struct {
	NextID  ID     `json:"next_id"`
	Receipt uint64 `json:"receipt"`
	Entry   uint64 `json:"entry,omitempty"`    // ID of the newest log entry
	LogSize int    `json:"log_size,omitempty"` // bytes of all changes in the log
	LogFull uint64 `json:"log_full,omitempty"` // ID of the newest log entry without changes: see Entry.Forgotten

	Format int       `json:"format"`
	Clock  time.Time `json:"clock"`          // see Inventory.Clock
	Held   bool      `json:"held,omitempty"` // see Inventory.Held
}

// Inventory is an immutable version of the whole replicated state. All methods are safe for concurrent use. Callers
// must not change returned objects.
type Inventory struct {
	store
	size size // of the export
	// Index is the Raft index of the last applied command, or 0 for an empty state.
	Index uint64

	// taken caches the result of the search for free addresses, by network: no address below the value is free.
	// Entries can be missing.
	taken map[ID]netip.Addr

	promoted *promotedView // nil in a Tx
}

// Empty returns the state before the first command.
func Empty() *Inventory { return &Inventory{store: emptyStore()} }

// Tx is a transaction that creates the next Inventory. Lookups in a Tx include the changes of the Tx.
type Tx struct {
	Inventory
	base *Inventory // the state before the Tx
}

// Begin opens a Tx. The original state never changes.
func (inv *Inventory) Begin() *Tx {
	tx := &Tx{*inv, inv}
	tx.store, tx.taken = inv.open(), map[ID]netip.Addr{}
	tx.promoted = nil
	tx.keepCacheOfFormat1()
	return tx
}

// Fork opens a Tx for a preview of changes, without the cached results of earlier transactions.
func (inv *Inventory) Fork() *Tx {
	tx := inv.Begin()
	clear(tx.taken)
	return tx
}

// Commit returns the state with the changes of the Tx. index is the Raft index of the command.
func (tx *Tx) Commit(index uint64) *Inventory {
	changes := tx.mutations()
	nodes := changedNodes(changes)
	updateTraits(tx, nodes)
	tx.addToJournal(nodes)
	tx.size = sizeAfter(tx, changes)
	tx.promoted = promotedViewAfter(tx)
	tx.Abort()
	next := tx.Inventory
	next.Index = index
	return &next
}

// Abort ends the Tx without a new state. After Commit, Abort has no effect.
func (tx *Tx) Abort() { tx.store = store{trees: tx.trees} }

// SkipIDs makes all later IDs larger than an ID.
func SkipIDs(tx *Tx, last ID) {
	s := tx.sequence()
	s.NextID = max(s.NextID, last)
	tx.put(tSequence, &s)
}

// NewID returns an unused ID.
func (tx *Tx) NewID() ID {
	s := tx.sequence()
	s.NextID++
	tx.put(tSequence, &s)
	return s.NextID
}

func (inv *Inventory) sequence() Sequence {
	if s, ok := get[Sequence](inv, tSequence, "id", nameKey("general")); ok {
		return *s
	}
	return Sequence{}
}

func get[T any](inv *Inventory, table, index string, key []byte) (*T, bool) {
	o, ok := inv.first(table, index, key).(*T)
	return o, ok
}

// each yields the objects of an index whose keys begin with the prefix.
func each[T any](inv *Inventory, table, index string, prefix ...byte) iter.Seq[*T] {
	return typed[T](inv.scan(table, index, prefix))
}

// Revision identifies the objects of a type in an Inventory. Two revisions are equal if no object of the type has
// changed between the inventories.
type Revision struct{ root *tree } // each Tx with a change replaces the tree

// Revision returns the revision of a type of objects, such as "node".
func (inv *Inventory) Revision(object string) Revision {
	return Revision{inv.tree(object, "id")}
}

// tableOf returns the name of the table for an object.
func tableOf(o any) string {
	if name, ok := tableNames[reflect.TypeOf(o).Elem()]; ok {
		return name
	}
	panic(fmt.Sprintf("inventory: %T is not an object of the state", o))
}

// Put stores an object. The caller must not change the object afterwards.
func (tx *Tx) Put(o any) {
	forgetTaken(tx, o)
	tx.put(tableOf(o), o)
}

// Delete deletes an object.
func (tx *Tx) Delete(o any) {
	if own, ok := o.(*Owner); ok {
		if upTo, known := tx.taken[own.Network]; known && own.Addr.Less(upTo) {
			tx.taken[own.Network] = own.Addr
		}
	}
	forgetTaken(tx, o)
	tx.drop(tableOf(o), o)
}

// forgetTaken clears the cached results that depend on an object: on the prefix and the range of a network, or on
// the addresses of heads, of the frontend and of machines.
func forgetTaken(tx *Tx, o any) {
	switch o := o.(type) {
	case *Network:
		delete(tx.taken, o.ID)
	case *Cluster, *Head, *UsedAddress:
		clear(tx.taken)
	}
}

// Taken returns the cached start of the search for free addresses in a network: no lower address is free. Without a
// cached result, Taken returns the zero Addr.
func (tx *Tx) Taken(network ID) netip.Addr { return tx.taken[network] }

// SetTaken caches that no address of the network below a is free. In format 1, later transactions use the result
// until an address becomes free.
func (tx *Tx) SetTaken(network ID, a netip.Addr) { tx.taken[network] = a }

// Doubles returns an error if two objects have the same unique key, for example a name or a MAC address. Lookups
// would find only one of the objects. Commands prevent duplicates before Put. After a bulk import, call Doubles.
func (inv *Inventory) Doubles() error {
	for _, table := range tableOrder {
		for _, i := range indexes[table] {
			if i.name == "id" || !i.unique {
				continue
			}
			for o := range inv.scan(table, "id", nil) {
				isTaken := func(key []byte) bool { return key != nil && inv.first(table, i.name, key) != o }
				if isTaken(i.key(o)) || slices.ContainsFunc(i.aliasesOf(o), isTaken) {
					return fmt.Errorf("two objects of type %s would have the same %s", table, i.name)
				}
			}
		}
	}
	return nil
}

// receiptsKept is the number of stored receipts. Senders repeat a command only for seconds, and far fewer commands
// arrive in this time.
const receiptsKept = 4096

// Receipt returns the stored result for the ID of a request.
func (inv *Inventory) Receipt(request string) (Result, bool) {
	r, ok := get[Receipt](inv, tReceipt, "id", nameKey(request))
	if !ok {
		return Result{}, false
	}
	return r.Result, true
}

// Remember stores the result for the ID of a request, and deletes the oldest receipt.
func (tx *Tx) Remember(request string, result Result) {
	s := tx.sequence()
	s.Receipt++
	tx.put(tSequence, &s)
	tx.put(tReceipt, &Receipt{Request: request, Seq: s.Receipt, Result: result})
	if s.Receipt > receiptsKept {
		if old, ok := get[Receipt](&tx.Inventory, tReceipt, "seq", idKey(ID(s.Receipt-receiptsKept))); ok {
			tx.drop(tReceipt, old)
		}
	}
}
