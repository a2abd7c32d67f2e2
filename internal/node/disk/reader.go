package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Reader reads the data directory of a stopped node, and opens no file for writing. Only the
// index is in memory. No node can start on the directory until Close. A Reader is not safe for
// concurrent use.
//
// It skips damage, and reports what that may have cost.
type Reader struct {
	records
	disk      *disk
	member    paxos.MemberState
	collected [paxos.Slots]paxos.Ballot
	// See the methods of the same names.
	damage, lostState error
	damagedKeys       []paxos.Key
}

// records are those of a log, or of a tree.
type records interface {
	// Has reports whether a key has an accepted entry or a provisional vote, which may be damaged.
	Has(paxos.Key) (bool, error)
	// Record returns the accepted entry and the provisional vote of a key, without its promise.
	// An entry is lost if only its value is damaged. If a whole vote may be, Record returns
	// ErrDamaged with what is intact.
	Record(paxos.Key) (paxos.KeyRecord, error)
	// EachKey calls f once for each key for which Has is true, in no order, until f fails.
	EachKey(f func(paxos.Key) error) error
}

// OpenReader opens a data directory, and verifies all of it. It returns ErrDamaged only if it
// cannot read any of it, or cannot tell to which node it belongs.
func OpenReader(dir string) (*Reader, error) { return openReaderWith(dir, defaultOptions(dir)) }

func openReaderWith(dir string, o options) (*Reader, error) {
	r := &Reader{disk: newDisk(dir, o)}
	if err := r.open(); err != nil {
		r.Close()
		return nil, fmt.Errorf("%s: %w", r.disk.path, err)
	}
	slices.Sort(r.damagedKeys)
	r.damagedKeys = slices.Compact(r.damagedKeys)
	return r, nil
}

func (r *Reader) open() error {
	s := r.disk
	err := s.openFiles(true)
	if t := s.unconverted(); t != nil {
		r.records, r.member = t, *cmp.Or(t.Member, new(paxos.MemberState))
		err = t.Load(r.keepMetadata)
	} else if err == nil {
		return r.openLog()
	}
	if vfs.IsUnreadable(err) && !errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist): // a copy may have no lock file
		return fs.ErrNotExist
	case errors.Is(err, ErrDamaged) && r.mayHaveTree():
		return r.openDamagedTree(err)
	}
	return err
}

// mayHaveTree reports whether the anchor's file is open, and no conversion has begun to change it.
func (r *Reader) mayHaveTree() bool {
	s := r.disk
	if s.anchor.file == nil || s.anchor.id != 0 {
		return false
	}
	prefix, err := s.anchor.logPrefix(s.fs)
	if err != nil {
		return false
	}
	segments, err := seglog.Segments(s.fs, prefix)
	return err == nil && len(segments) == 0
}

// openDamagedTree reads a tree that has failed its verification with an error.
func (r *Reader) openDamagedTree(damage error) error {
	s := r.disk
	p, err := tree.OpenPartial(s.fs, s.anchor.file, s.dir())
	if err != nil {
		return damage
	}
	s.metadata.self = p.Self
	r.records, r.member, r.damage = p, *cmp.Or(p.Member, new(paxos.MemberState)), damage
	r.keepPartial(p)
	return nil
}

// openLog reads a log, and what an unfinished conversion has not copied into it.
func (r *Reader) openLog() error {
	s := r.disk
	if err := r.loadLog(); err != nil || len(s.metadata.conversion) == 0 {
		return err
	}
	rest, err := s.conversion.Load().readUnconverted()
	if errors.Is(err, ErrDamaged) {
		r.lostState = cmp.Or(r.lostState, err)
		return nil
	} else if err != nil {
		return err
	}
	r.records = splitRecords{r.records, rest}
	r.keepPartial(rest)
	return nil
}

func (r *Reader) loadLog() error {
	log := r.disk.log
	member, err := r.disk.metadata.memberState()
	if err != nil {
		return err
	}
	r.records, r.member = logRecords{log}, *cmp.Or(member, new(paxos.MemberState))
	r.damage = r.disk.anchor.loss
	log.OnDamage = func(cause error) { r.damage = cmp.Or(r.damage, cause) }
	err = log.Load(func(record *seglog.Record) error {
		w, err := remainsOf(record)
		if err == nil {
			r.keepMetadata(w)
		}
		return err
	})
	r.lostState = cmp.Or(log.Loss(), r.disk.anchor.loss)
	return err
}

func (r *Reader) keepPartial(p *tree.Partial) {
	r.lostState, r.damagedKeys = cmp.Or(r.lostState, p.LostState), append(r.damagedKeys, p.DamagedKeys()...)
	for _, slot := range p.Slots {
		r.keepMetadata(paxos.Write{Kind: paxos.WriteSlot, Slot: &slot})
	}
}

func (r *Reader) keepMetadata(w paxos.Write) {
	switch w.Kind {
	case paxos.WriteSlot:
		r.collected[w.Slot.Slot] = paxos.MaxBallot(r.collected[w.Slot.Slot], w.Slot.Collected)
	case paxos.WriteRecord, paxos.WriteProvisional:
		if w.Record.HasLostEntry() || w.Record.Provisional.Proposed().IsLost() {
			r.damagedKeys = append(r.damagedKeys, w.Record.Key)
		}
	}
}

// LostState returns the damage because of which any record, any slot and the member state may be
// missing or outdated, and a deleted record may be present. It is nil if there is none.
func (r *Reader) LostState() error { return r.lostState }

// DamagedKeys returns the keys that are known to have a lost entry or a damaged vote. The damage
// may extend to the keys themselves.
func (r *Reader) DamagedKeys() []paxos.Key { return r.damagedKeys }

// Damage returns the first damage that was found, even if it has cost nothing; or nil.
func (r *Reader) Damage() error { return r.damage }

// Self returns the member ID of the directory's node.
func (r *Reader) Self() paxos.NodeID { return r.disk.metadata.self }

// Member returns the member state, or zero if the node has stored none.
func (r *Reader) Member() paxos.MemberState { return r.member }

// Collected returns the highest ballot of a collected tombstone in the hash slot of a key.
func (r *Reader) Collected(key paxos.Key) paxos.Ballot { return r.collected[paxos.SlotOf(key)] }

// Close closes the files and releases the lock. Nothing was written, so it ignores errors.
func (r *Reader) Close() { _ = r.disk.Close() }
