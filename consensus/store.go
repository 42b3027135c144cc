package consensus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/atomicfile"
)

// The keys under which raft stores its term and its vote.
const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
	keyVote     = "LastVoteCand"
)

// keyValues is the key under which the store writes the three values as one record.
var keyValues = []byte("values")

// minFree is how much space must be free before a full disk is used again. With less
// space, the local head could become leader, write a single entry and fail again.
const minFree = 1 << 20

// store is raft's log store and stable store. It wraps raft-boltdb and adds:
//
//   - a checksum for each entry, verified by GetLog;
//   - one record for term and vote, with a checksum. raft writes a vote in two steps.
//     After a power cut between them, raft would grant the vote of the new term to the
//     candidate of the old term without comparing the logs;
//   - the handling of failed writes: see disk.
type store struct {
	// sizes has the sizes of the last entries. bbolt writes these entries again if they share a page with a new entry.
	sizes [6]atomic.Int64

	head, path string
	disk       *disk

	writing  sync.Mutex // held during each write
	voteTerm []byte     // the value of keyVoteTerm until Set receives keyVote

	mu     sync.RWMutex // protects the fields below; writers of the fields also hold writing
	bolt   *raftboltdb.BoltStore
	values map[string][]byte
}

var (
	_ raft.LogStore    = (*store)(nil)
	_ raft.StableStore = (*store)(nil)
)

// openStore checks and opens the raft log of a head, or creates a new log.
func openStore(head string, disk *disk) (*store, error) {
	s := &store{head: head, path: disk.path, disk: disk, values: make(map[string][]byte)}
	disk.repair = s.repair
	_, err := os.Stat(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		if applied, err := os.Stat(appliedPath(filepath.Dir(s.path))); err == nil && applied.Size() > 0 {
			return nil, &DamagedError{Path: s.path, Reason: "the file is missing, but this head has applied entries"}
		}
		err = s.replaceFile()
	} else if err == nil {
		err = checkStore(s.path)
	}
	if err == nil {
		err = s.open()
	}
	if err == nil {
		_ = os.Remove(s.path + ".new") // an incomplete copy: see replaceFile
	}
	var damaged *DamagedError
	if err != nil && !errors.As(err, &damaged) {
		err = fmt.Errorf("opening the raft log %s: %w", s.path, err)
	}
	return s, err
}

// open opens the file and reads term and vote.
func (s *store) open() (err error) {
	if s.bolt, err = openBolt(s.path, false); err != nil {
		return err
	}
	if s.values, err = readValues(s.bolt); err != nil {
		return errors.Join(err, s.bolt.Close())
	}
	return nil
}

func openBolt(path string, noSync bool) (*raftboltdb.BoltStore, error) {
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path:   path,
		NoSync: noSync,
		BoltOptions: &bbolt.Options{
			Timeout: lockTimeout,
			// bbolt finds the free pages when the file is opened, instead of writing a list of
			// free pages with every entry.
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, errors.New("another process has locked the file: is an agent running already?")
	}
	return bolt, err
}

func (s *store) close() error { return s.bolt.Close() }

// FirstIndex implements raft.LogStore.
func (s *store) FirstIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.bolt.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (s *store) LastIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.bolt.LastIndex()
}

// GetLog implements raft.LogStore.
func (s *store) GetLog(index uint64, log *raft.Log) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var stored raft.Log
	err := s.bolt.GetLog(index, &stored)
	if errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if err == nil {
		err = verifyEntry(index, &stored)
	}
	if err != nil {
		damaged := &DamagedError{Path: s.path, Reason: fmt.Sprintf("entry %d: %v", index, err)}
		return fmt.Errorf("%w: remove head '%s' from the cluster and join it again", damaged, s.head)
	}
	*log = stored
	return nil
}

// StoreLog implements raft.LogStore.
func (s *store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (s *store) StoreLogs(logs []*raft.Log) error {
	summed, size := make([]*raft.Log, len(logs)), 0
	for i, log := range logs {
		summed[i] = addChecksum(log)
		size += int(s.sizes[log.Index%uint64(len(s.sizes))].Swap(int64(len(log.Data))))
	}
	for i := range s.sizes {
		size += int(s.sizes[i].Load())
	}
	return s.write(size, func() error {
		// After a snapshot of a remote head, raft continues behind the snapshot. StoreLogs removes
		// the older entries, because a log with a gap counts as damaged.
		last, err := s.bolt.LastIndex()
		if err == nil && last > 0 && logs[0].Index > last+1 {
			err = s.bolt.DeleteRange(0, last)
		}
		if err != nil {
			return err
		}
		return s.bolt.StoreLogs(summed)
	})
}

// DeleteRange implements raft.LogStore.
func (s *store) DeleteRange(first, last uint64) error {
	return s.write(0, func() error { return s.bolt.DeleteRange(first, last) })
}

// Get implements raft.StableStore.
func (s *store) Get(key []byte) ([]byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	value, ok := s.values[string(key)]
	if !ok {
		return nil, raftboltdb.ErrKeyNotFound
	}
	return bytes.Clone(value), nil
}

// GetUint64 implements raft.StableStore.
func (s *store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// SetUint64 implements raft.StableStore.
func (s *store) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// Set implements raft.StableStore.
//
// raft panics if the term cannot be written. Therefore Set returns no error for the term, and keeps
// the new term in memory. A restart may lose the term, which is safe: later writes fail until the
// store is repaired, and the repair writes the term first. The local head has neither voted nor
// acknowledged entries in the lost term.
func (s *store) Set(key, value []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	name := string(key)
	if name == keyVoteTerm {
		s.voteTerm = bytes.Clone(value)
		return nil
	}
	if name == keyTerm && bytes.Equal(s.values[name], value) {
		return nil
	}
	values := maps.Clone(s.values)
	values[name] = bytes.Clone(value)
	if name == keyVote {
		values[keyVoteTerm] = s.voteTerm
	}
	err := s.disk.write(0, func() error { return s.bolt.Set(keyValues, encodeValues(values)) })
	if err != nil && name != keyTerm {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values = values
	return nil
}

// write runs one write, unless an earlier write failed and the disk is not repaired yet.
func (s *store) write(size int, do func() error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.disk.write(size, do)
}

// repair makes the store usable after a failed write.
func (s *store) repair() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	err := s.reopen()
	s.disk.update(func() { s.disk.failed = err })
	return err
}

// reopen copies the log to a new file and continues with the new file. After a failed fsync,
// the old file cannot be trusted: the kernel drops unwritten pages and reports the error only once.
func (s *store) reopen() error {
	var old unix.Stat_t
	if err := unix.Stat(s.path, &old); err != nil {
		return err
	}
	if err := s.checkSpace(old.Blocks * 512); err != nil {
		return err
	}
	if err := s.replaceFile(); err != nil {
		return err
	}
	bolt, err := openBolt(s.path, false)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.bolt, bolt = bolt, s.bolt
	s.mu.Unlock()
	_ = bolt.Close() // the old file is already deleted
	return nil
}

// checkSpace returns an error if less than minFree and the given number of bytes are free.
func (s *store) checkSpace(needed int64) error {
	var disk unix.Statfs_t
	if err := unix.Statfs(s.path, &disk); err != nil {
		return err
	}
	needed += minFree
	if free := int64(disk.Bavail) * disk.Bsize; free < needed {
		return fmt.Errorf("%d KiB are free and %d KiB are needed: %w", free>>10, needed>>10, unix.ENOSPC)
	}
	return nil
}

// replaceFile writes term, vote and log to a new file and renames the new file to raft.db.
// After a power cut, raft.db is either the old file or the complete new file.
func (s *store) replaceFile() error {
	path := s.path + ".new"
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	bolt, err := openBolt(path, true)
	if err != nil {
		return err
	}
	err = errors.Join(s.copyTo(bolt), bolt.Sync(), bolt.Close())
	if err == nil {
		err = os.Rename(path, s.path)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(path))
	}
	return atomicfile.SyncDir(filepath.Dir(s.path))
}

func (s *store) copyTo(to *raftboltdb.BoltStore) error {
	const batch = 1000
	if err := to.Set(keyValues, encodeValues(s.values)); err != nil || s.bolt == nil {
		return err
	}
	first, err := s.bolt.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := s.bolt.LastIndex()
	if err != nil {
		return err
	}
	for ; first <= last; first += batch {
		var logs []*raft.Log
		for i := first; i <= min(first+batch-1, last); i++ {
			log := new(raft.Log)
			if err := s.GetLog(i, log); err != nil {
				return err
			}
			logs = append(logs, addChecksum(log))
		}
		if err := to.StoreLogs(logs); err != nil {
			return err
		}
	}
	return nil
}

// checksum returns the CRC-32C of the parts.
func checksum(parts ...[]byte) (sum uint32) {
	for _, part := range parts {
		sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), part)
	}
	return sum
}

// addChecksum returns a copy of an entry whose extensions end with the checksum.
func addChecksum(log *raft.Log) *raft.Log {
	summed := *log
	summed.Extensions = binary.BigEndian.AppendUint32(bytes.Clone(log.Extensions), entryChecksum(log))
	return &summed
}

// verifyEntry verifies the checksum of an entry and removes the checksum from the extensions.
func verifyEntry(index uint64, log *raft.Log) error {
	end := len(log.Extensions) - crc32.Size
	if end < 0 {
		return errors.New("the checksum is missing")
	}
	sum := binary.BigEndian.Uint32(log.Extensions[end:])
	log.Extensions = log.Extensions[:end]
	if log.Index != index || entryChecksum(log) != sum {
		return errors.New("the checksum is wrong")
	}
	return nil
}

func entryChecksum(log *raft.Log) uint32 {
	header := binary.BigEndian.AppendUint64(nil, log.Index)
	header = binary.BigEndian.AppendUint64(header, log.Term)
	header = binary.BigEndian.AppendUint64(header, uint64(len(log.Data)))
	return checksum(append(header, byte(log.Type)), log.Data, log.Extensions)
}

// encodeValues returns term and vote as JSON behind a checksum.
func encodeValues(values map[string][]byte) []byte {
	body, _ := json.Marshal(values) // never fails for these fields
	return append(binary.BigEndian.AppendUint32(nil, checksum(body)), body...)
}

func readValues(bolt *raftboltdb.BoltStore) (map[string][]byte, error) {
	record, err := bolt.Get(keyValues)
	if err != nil || len(record) < crc32.Size || checksum(record[crc32.Size:]) != binary.BigEndian.Uint32(record) {
		return nil, errors.Join(errors.New("the checksum of term and vote is wrong"), err)
	}
	values := make(map[string][]byte)
	return values, json.Unmarshal(record[crc32.Size:], &values)
}
