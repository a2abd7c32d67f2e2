package disk

import (
	"bytes"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/codec"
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
	if err := s.checkUsable(); err != nil {
		return err
	}
	if err := s.awaitCheckpoint(); err != nil {
		return s.fail(err)
	}
	used, err := s.load(f)
	if err == nil && !s.isStarted {
		err = s.start(used)
	}
	return s.fail(err)
}

// load verifies the pages and the values of the tree in one traversal, and writes nothing. It calls
// f with the latest value of each name, in the order of the names, and returns the pages in use.
func (s *disk) load(f func(paxos.Write)) (pageSet, error) {
	if err := s.loadMetadata(f); err != nil {
		return nil, err
	}
	var sum tally
	journaled, longest := s.pending.sorted(), 0
	used, err := s.snapshot.Load().check(func(name, sealed []byte) error {
		if s.isInterrupted.Load() {
			return ErrClosed
		}
		w, err := readKey(name, sealed)
		if err != nil {
			return err
		}
		sum.add(sealed)
		longest = max(longest, len(sealed))
		n := 0
		for n < len(journaled) && bytes.Compare(journaled[n].name, name) <= 0 {
			n++
		}
		if err := loadChanges(journaled[:n], f); err != nil {
			return err
		}
		if n == 0 || !bytes.Equal(journaled[n-1].name, name) {
			f(w)
		}
		journaled = journaled[n:]
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := loadChanges(journaled, f); err != nil {
		return nil, err
	}
	s.changeUsage(func(u *usage) { u.longestValue = int64(longest) })
	return used, sum.compare(s.keys, keysBucket)
}

// loadChanges calls f with the values that changes put into the keys bucket.
func loadChanges(cs []change, f func(paxos.Write)) error {
	for _, c := range cs {
		if len(c.value) == 0 || bytes.Equal(c.name, memberName) {
			continue
		}
		w, err := readKey(c.name, c.value)
		if err != nil {
			return err
		}
		f(w)
	}
	return nil
}

// loadMetadata verifies the about bucket, and calls f with the member state, if there is one.
func (s *disk) loadMetadata(f func(paxos.Write)) error {
	about, err := s.readAbout()
	if err != nil {
		return err
	}
	var sum tally
	for name, sealed := range about {
		if _, ok := unseal([]byte(name), sealed); !ok {
			return checksumMismatch([]byte(name))
		}
		if name != string(sumName) {
			sum.add(sealed)
		}
	}
	sealed, isJournaled := s.pending[string(memberName)]
	if !isJournaled {
		sealed = about[string(memberName)]
	}
	if sealed != nil {
		w, err := readMember(sealed)
		if err != nil {
			return err
		}
		f(w)
	}
	return sum.compare(s.about, aboutBucket)
}

func readMember(sealed []byte) (paxos.Write, error) {
	value, ok := unseal(memberName, sealed)
	if !ok {
		return paxos.Write{}, checksumMismatch(memberName)
	}
	m, err := codec.ReadMember(value)
	if err != nil {
		return paxos.Write{}, fmt.Errorf("%w: invalid member state: %w", ErrDamaged, err)
	}
	return paxos.Write{Kind: paxos.WriteMember, Member: &m}, nil
}

func (t tally) compare(want tally, bucket []byte) error {
	if t != want {
		return fmt.Errorf("%w: bucket %s has %d values with digest %x, expected %d with %x",
			ErrDamaged, bucket, t.count, t.digest, want.count, want.digest)
	}
	return nil
}

// readKey decodes a value of the keys bucket. An accepted ballot also counts as promised. A higher
// promise is read afterwards, because its name sorts later.
func readKey(name, sealed []byte) (w paxos.Write, err error) {
	value, ok := unseal(name, sealed)
	if !ok {
		return w, checksumMismatch(name)
	}
	if name[0] == kindSlot {
		return readSlot(name, value)
	}
	key, part, rest, err := splitRecord(name, value)
	if err != nil {
		return w, err
	}
	w.Record.Key = key
	switch part {
	case partHeld:
		w.Kind = paxos.WriteRecord
		w.Record.Held, err = codec.ReadHeld(rest)
		w.Record.Promised = w.Record.Held.Ballot
	case partPromise:
		w.Kind = paxos.WritePromise
		w.Record.Promised, err = codec.ReadBallot(rest)
	case partProvisional:
		w.Kind = paxos.WriteProvisional
		w.Record.Provisional, err = codec.ReadProvisional(rest)
	default:
		err = fmt.Errorf("unknown part %q", part)
	}
	if err != nil {
		return w, fmt.Errorf("%w: invalid record of %q: %w", ErrDamaged, key, err)
	}
	return w, nil
}

func readSlot(name, value []byte) (w paxos.Write, err error) {
	s := paxos.SlotState{}
	s.Floor, s.Collected, err = codec.ReadSlot(value)
	if err != nil || len(name) != 3 {
		return w, fmt.Errorf("%w: invalid slot %x: %w", ErrDamaged, name, err)
	}
	s.Slot = int(name[1])<<8 | int(name[2])
	if s.Slot >= paxos.Slots {
		return w, fmt.Errorf("%w: slot %d is out of range", ErrDamaged, s.Slot)
	}
	return paxos.Write{Kind: paxos.WriteSlot, Slot: &s}, nil
}
