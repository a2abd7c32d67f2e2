package disk

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/disk/seglog"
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
// the caller must discard what it has received.
func (s *disk) Load(f func(paxos.Write)) error {
	if err := s.Convert(); err != nil {
		return err
	}
	if s.isStarted {
		return s.fail(s.load(s.log.Each, f))
	}
	if err := s.load(s.log.Load, f); err != nil {
		return s.fail(err)
	}
	return s.fail(s.start())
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
			f(w)
		}
		return err
	}
	// The records come in no order, and loading a vote would lower the promise of its key.
	var afterVotes []seglog.Record
	err = each(func(r *seglog.Record) error {
		if r.Kind != kindPromise && r.Kind != kindProvisional {
			return emit(r)
		}
		afterVotes = append(afterVotes, *r)
		afterVotes[len(afterVotes)-1].Body = bytes.Clone(r.Body)
		return nil
	})
	for i := 0; i < len(afterVotes) && err == nil; i++ {
		err = emit(&afterVotes[i])
	}
	return err
}

// start makes the incarnation durable. The log must be loaded.
func (s *disk) start() error {
	if err := s.anchor.check(s.fs); err != nil { // the load may have taken long
		return err
	}
	if err := s.fs.SyncDir(s.anchor.dir()); err != nil { // the anchor's name may be unsynced
		return err
	}
	if err := s.log.Start(true); err != nil {
		return err
	}
	s.metadata.beginRun(s.self, s.incarnation, s.log.Batches())
	err := s.log.Commit(&seglog.Batch{State: s.metadata.encode()})
	s.isStarted = err == nil
	return err
}
