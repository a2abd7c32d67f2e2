package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Reader reads the data directory of a stopped node, and opens no file for writing. Only the
// journals are in memory. No node can start on the directory until Close. A Reader is not safe for
// concurrent use.
type Reader struct {
	disk *disk
	tx   *bbolt.Tx
	keys *bbolt.Bucket
	// journaled has the sorted names that the journals have changed.
	journaled []string
	member    paxos.MemberState
	collected [paxos.Slots]paxos.Ballot
}

// OpenReader opens a data directory, and verifies it as Open and Load do.
func OpenReader(dir string) (*Reader, error) {
	r := &Reader{disk: newDisk(dir)}
	if err := r.open(); err != nil {
		r.Close()
		return nil, fmt.Errorf("%s: %w", r.disk.path, err)
	}
	return r, nil
}

func (r *Reader) open() (err error) {
	s := r.disk
	s.lock, err = openLocked(s.path, os.O_RDONLY) // a copy of the directory may have no lock file
	if errors.Is(err, fs.ErrNotExist) {
		return fs.ErrNotExist
	} else if err != nil {
		return err
	}
	if err := s.readFiles(true); err != nil {
		return err
	}
	if err := s.loadTree(r.keepMetadata); err != nil {
		return err
	}
	if err := r.loadJournals(); err != nil {
		return err
	}
	r.tx, err = s.db.Begin(false)
	if err == nil {
		r.keys = r.tx.Bucket(keysBucket)
	}
	return err
}

// loadJournals verifies the journaled values, and keeps their metadata.
func (r *Reader) loadJournals() (err error) {
	r.journaled = slices.Sorted(maps.Keys(r.disk.pending))
	for name, sealed := range r.disk.pending {
		if len(sealed) == 0 {
			continue
		}
		var w paxos.Write
		if value, isIntact := unseal([]byte(name), sealed); isIntact && name == string(memberName) {
			w, err = readMember(value)
		} else {
			w, err = readKey([]byte(name), sealed)
		}
		if err != nil {
			return err
		}
		r.keepMetadata(w)
	}
	return nil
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
func (r *Reader) Self() paxos.NodeID { return r.disk.self }

// Member returns the member state, or zero if the node has stored none.
func (r *Reader) Member() paxos.MemberState { return r.member }

// Collected returns the highest ballot of a collected tombstone in the hash slot of a key.
func (r *Reader) Collected(key paxos.Key) paxos.Ballot { return r.collected[paxos.SlotOf(key)] }

// Has reports whether a key has an accepted entry or a provisional vote.
func (r *Reader) Has(key paxos.Key) (has bool, err error) {
	err = recovering(func() error {
		has = r.hasPart(key, partHeld) || r.hasPart(key, partProvisional)
		return nil
	})
	return has, err
}

// Record returns the accepted entry and the provisional vote of a key, without its promise.
func (r *Reader) Record(key paxos.Key) (record paxos.KeyRecord, err error) {
	err = recovering(func() error {
		accepted, err := r.readPart(key, partHeld)
		if err != nil {
			return err
		}
		voted, err := r.readPart(key, partProvisional)
		record = paxos.KeyRecord{Key: key, Held: accepted.Held, Provisional: voted.Provisional}
		return err
	})
	return record, err
}

func (r *Reader) hasPart(key paxos.Key, part byte) bool {
	_, sealed := r.findPart(key, part)
	return len(sealed) > 0
}

func (r *Reader) readPart(key paxos.Key, part byte) (paxos.KeyRecord, error) {
	name, sealed := r.findPart(key, part)
	if len(sealed) == 0 {
		return paxos.KeyRecord{}, nil
	}
	w, err := readKey(name, sealed)
	return w.Record, err
}

// findPart returns the name of a part of a record, and its value, which is empty if there is none.
func (r *Reader) findPart(key paxos.Key, part byte) (name, sealed []byte) {
	name, _ = recordName(key, part)
	if sealed, isJournaled := r.disk.pending[string(name)]; isJournaled {
		return name, sealed
	}
	return name, r.keys.Get(name)
}

// EachKey calls f once for each key with a prefix for which Has is true, until f fails. Most keys
// are in the order of the tree, so looking them up in any directory reads its pages in sequence.
func (r *Reader) EachKey(prefix paxos.Key, f func(paxos.Key) error) error {
	visit := func(name, sealed []byte) error {
		key, part, _, err := splitRecord(name, sealed[sealLength:])
		if err != nil || !strings.HasPrefix(string(key), string(prefix)) {
			return err
		}
		if part == partHeld || part == partProvisional && !r.hasPart(key, partHeld) {
			return f(key)
		}
		return nil
	}
	return recovering(func() error {
		if err := r.eachValue(append([]byte{kindKey}, prefix...), visit); err != nil {
			return err
		}
		return r.eachValue([]byte{kindLong}, visit)
	})
}

// eachValue calls f with the latest value of each name with a prefix.
func (r *Reader) eachValue(prefix []byte, f func(name, sealed []byte) error) error {
	c := r.keys.Cursor()
	for name, sealed := c.Seek(prefix); bytes.HasPrefix(name, prefix); name, sealed = c.Next() {
		if _, isJournaled := r.disk.pending[string(name)]; isJournaled {
			continue
		}
		if err := f(name, sealed); err != nil {
			return err
		}
	}
	for _, name := range r.journaled {
		if !strings.HasPrefix(name, string(prefix)) || len(r.disk.pending[name]) == 0 {
			continue
		}
		if err := f([]byte(name), r.disk.pending[name]); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the files and releases the lock. Nothing was written, so it ignores errors.
func (r *Reader) Close() {
	if r.tx != nil {
		_ = r.tx.Rollback()
	}
	_ = r.disk.Close()
}
