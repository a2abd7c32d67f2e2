package disk

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Interrupter is a Store whose Load can take long.
type Interrupter interface {
	// InterruptLoad makes a running or later Load return soon, usually with ErrClosed. It may be
	// called concurrently with any method.
	InterruptLoad()
}

// InterruptLoad implements Interrupter.
func (s *disk) InterruptLoad() { s.isInterrupted.Store(true) }

// Load calls f with the member state, and then with the records and slots. If it returns an error,
// the caller must discard what it has received. Damage is no error: see LostState.
func (s *disk) Load(f func(paxos.Write)) error {
	if err := s.Convert(); err != nil {
		return err
	}
	if s.isLoaded {
		return s.fail(s.load(s.log.Each, f))
	}
	s.condition.read(s.anchor.id)
	if err := s.load(s.log.Load, f); err != nil {
		return s.fail(err)
	}
	if s.isAwaitingID() {
		s.awaitID()
	}
	s.metadata.beginRun(s.self, s.incarnation, s.log.Batches())
	if !s.isAwaitingID() && s.fail(s.start(func() error { return s.log.Start(true) })) == nil {
		s.condition.activate()
	}
	s.isLoaded = s.failed == nil
	return s.failed
}

// load calls f with writes that reproduce the metadata and the records that each yields.
func (s *disk) load(each func(func(*seglog.Record) error) error, f func(paxos.Write)) error {
	member, err := s.metadata.memberState()
	if err != nil {
		return err
	}
	if member != nil {
		f(paxos.Write{Kind: paxos.WriteMember, Member: member})
	}
	emit := func(r *seglog.Record) error {
		if s.isInterrupted.Load() {
			return ErrClosed
		}
		w, err := writeOf(r)
		if err == nil {
			s.metadata.hadIntents = s.metadata.hadIntents || w.Record.HasIntent() // after a loss it may be outdated
			f(w)
		}
		return err
	}
	var later deferred
	err = each(func(r *seglog.Record) error {
		if !followsVotes(r) || r.DamagedBytes > 0 { // the log must learn now that it is unusable
			return emit(r)
		}
		later.add(r)
		return nil
	})
	if err != nil {
		return err
	}
	err = later.each(s.log, emit)
	if errors.Is(err, ErrDamaged) && later.isIncomplete && !s.isLoaded {
		s.log.SetLoss(err)
		return nil
	}
	return err
}

// followsVotes reports whether a record must be loaded after the vote of its key, which would lower
// the promise. The log yields its records in no order.
func followsVotes(r *seglog.Record) bool { return r.Kind == kindPromise || r.Kind == kindProvisional }

// maxDeferredBytes bounds the memory for the records that follow the votes. Usually there are few,
// but a promise for each key would double the heap of a member.
const maxDeferredBytes = 8 << 20

// deferred keeps the records that follow the votes, unless they exceed maxDeferredBytes.
type deferred struct {
	records []seglog.Record
	// bytes omits long values, because the loaded state keeps the same strings.
	bytes int
	// isIncomplete reports that the second read of the log has not found all records.
	isIncomplete bool
}

func (d *deferred) add(r *seglog.Record) {
	const recordBytes = 96 // of a seglog.Record, with the spare capacity of the slice
	d.bytes += recordBytes + len(r.Key) + len(r.Body)
	if d.bytes > maxDeferredBytes {
		d.records = nil
		return
	}
	kept := *r
	kept.Body = bytes.Clone(r.Body)
	d.records = append(d.records, kept)
}

// each calls f with the added records until it fails. If they were many, it rereads the log.
func (d *deferred) each(log *seglog.Log, f func(*seglog.Record) error) error {
	if d.bytes > maxDeferredBytes {
		return d.reread(log, f)
	}
	for i := range d.records {
		if err := f(&d.records[i]); err != nil {
			return err
		}
	}
	return nil
}

// reread is each for records that were too many to keep.
func (d *deferred) reread(log *seglog.Log, f func(*seglog.Record) error) error {
	var failure, unusable error
	err := log.Each(func(r *seglog.Record) error {
		if !followsVotes(r) {
			return nil
		}
		if failure = f(r); errors.Is(failure, seglog.ErrUnusable) {
			failure, unusable = nil, failure
		}
		return failure
	})
	d.isIncomplete = failure == nil
	return cmp.Or(err, unusable)
}

// start prepares the loaded log for writes with a function, and makes the incarnation durable.
func (s *disk) start(startLog func() error) error {
	if err := s.confirmAnchor(); err != nil { // the load may have taken long
		return err
	}
	if err := s.fs.SyncDir(s.anchor.dir()); err != nil { // the anchor's name may be unsynced
		return err
	}
	if err := startLog(); err != nil {
		return err
	}
	return s.log.Commit(&seglog.Batch{State: s.metadata.encode()})
}
