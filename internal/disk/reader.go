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

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Reader reads the data directory of a stopped node, and opens no file for writing. Only the
// journals are in memory. No node can start on the directory until Close. A Reader is not safe for
// concurrent use.
type Reader struct {
	disk   *disk
	finder finder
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
	r.journaled = slices.Sorted(maps.Keys(s.pending))
	_, err = s.load(r.keepMetadata)
	return err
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
func (r *Reader) Has(key paxos.Key) (bool, error) {
	if has, err := r.hasPart(key, partHeld); has || err != nil {
		return has, err
	}
	return r.hasPart(key, partProvisional)
}

// Record returns the accepted entry and the provisional vote of a key, without its promise.
func (r *Reader) Record(key paxos.Key) (paxos.KeyRecord, error) {
	accepted, err := r.disk.readPart(&r.finder, key, partHeld)
	if err != nil {
		return paxos.KeyRecord{}, err
	}
	voted, err := r.disk.readPart(&r.finder, key, partProvisional)
	return paxos.KeyRecord{Key: key, Held: accepted.Held, Provisional: voted.Provisional}, err
}

func (r *Reader) hasPart(key paxos.Key, part byte) (bool, error) {
	name, _ := recordName(key, part)
	sealed, err := r.disk.readSealed(&r.finder, name)
	return sealed != nil, err
}

// EachKey calls f once for each key with a prefix for which Has is true, until f fails. Most keys
// are in the order of the tree, so looking them up in any directory reads its pages in sequence.
func (r *Reader) EachKey(prefix paxos.Key, f func(paxos.Key) error) error {
	visit := func(name, sealed []byte) error {
		value, isIntact := unseal(name, sealed)
		if !isIntact {
			return checksumMismatch(name)
		}
		key, part, _, err := splitRecord(name, value)
		if err != nil || part == partPromise || !strings.HasPrefix(string(key), string(prefix)) {
			return err
		}
		if part == partProvisional {
			if isVisited, err := r.hasPart(key, partHeld); isVisited || err != nil {
				return err
			}
		}
		return f(key)
	}
	if err := r.eachValue(append([]byte{kindKey}, prefix...), visit); err != nil {
		return err
	}
	return r.eachValue([]byte{kindLong}, visit)
}

// eachValue calls f with the latest value of each name with a prefix.
func (r *Reader) eachValue(prefix []byte, f visitor) error {
	err := r.disk.snapshot.Load().scan(keysBucket, prefix, func(name, sealed []byte) error {
		if !bytes.HasPrefix(name, prefix) {
			return errStopScan
		}
		if _, isJournaled := r.disk.pending[string(name)]; isJournaled {
			return nil
		}
		return f(name, sealed)
	})
	if err != nil {
		return err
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
func (r *Reader) Close() { _ = r.disk.Close() }
