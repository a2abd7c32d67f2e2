package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/paxoskv/paxoskv/internal/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Reader reads the data directory of a stopped node, and opens no file for writing. Only the
// index is in memory. No node can start on the directory until Close. A Reader is not safe for
// concurrent use.
type Reader struct {
	records
	disk      *disk
	member    paxos.MemberState
	collected [paxos.Slots]paxos.Ballot
}

// records are those of a log, or of a tree.
type records interface {
	// Has reports whether a key has an accepted entry or a provisional vote.
	Has(paxos.Key) (bool, error)
	// Record returns the accepted entry and the provisional vote of a key, without its promise.
	Record(paxos.Key) (paxos.KeyRecord, error)
	// EachKey calls f once for each key for which Has is true, in no order, until f fails.
	EachKey(f func(paxos.Key) error) error
}

// OpenReader opens a data directory, and verifies it as Open and Load do.
func OpenReader(dir string) (*Reader, error) {
	r := &Reader{disk: newDisk(dir, defaultOptions(dir))}
	if err := r.open(); err != nil {
		r.Close()
		return nil, fmt.Errorf("%s: %w", r.disk.path, err)
	}
	return r, nil
}

func (r *Reader) open() error {
	s := r.disk
	if err := s.openFiles(true); errors.Is(err, fs.ErrNotExist) { // a copy may have no lock file
		return fs.ErrNotExist
	} else if err != nil {
		return err
	}
	if t := s.unconverted(); t != nil {
		r.records, r.member = t, *cmp.Or(t.Member, new(paxos.MemberState))
		return t.Load(r.keepMetadata)
	}
	r.records = logRecords{s.log}
	return s.load(s.log.Load, r.keepMetadata)
}

func (r *Reader) keepMetadata(w paxos.Write) {
	switch w.Kind {
	case paxos.WriteMember:
		r.member = *w.Member
	case paxos.WriteSlot:
		r.collected[w.Slot.Slot] = w.Slot.Collected
	}
}

// Self returns the member ID of the directory's node.
func (r *Reader) Self() paxos.NodeID { return r.disk.metadata.self }

// Member returns the member state, or zero if the node has stored none.
func (r *Reader) Member() paxos.MemberState { return r.member }

// Collected returns the highest ballot of a collected tombstone in the hash slot of a key.
func (r *Reader) Collected(key paxos.Key) paxos.Ballot { return r.collected[paxos.SlotOf(key)] }

// Close closes the files and releases the lock. Nothing was written, so it ignores errors.
func (r *Reader) Close() { _ = r.disk.Close() }

// logRecords implements records for a loaded log.
type logRecords struct{ log *seglog.Log }

func (r logRecords) Has(key paxos.Key) (bool, error) {
	record, err := r.Record(key)
	return record.Held.Entry != nil || record.Provisional != nil, err
}

func (r logRecords) Record(key paxos.Key) (paxos.KeyRecord, error) {
	accepted, err := readWrite(r.log, nameOf(kindVote, key))
	if err != nil {
		return paxos.KeyRecord{}, err
	}
	voted, err := readWrite(r.log, nameOf(kindProvisional, key))
	return paxos.KeyRecord{Key: key, Held: accepted.Record.Held, Provisional: voted.Record.Provisional}, err
}

func (r logRecords) EachKey(f func(paxos.Key) error) error {
	return r.log.Each(func(record *seglog.Record) error {
		key := paxos.Key(record.Key)
		if record.Kind != kindVote && record.Kind != kindProvisional {
			return nil
		}
		if record.Kind == kindProvisional {
			if vote, err := readWrite(r.log, nameOf(kindVote, key)); vote.Kind != 0 || err != nil {
				return err
			}
		}
		return f(key)
	})
}
