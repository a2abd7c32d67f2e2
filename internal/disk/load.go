package disk

import (
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Load calls f with the member state, and then with the records and slots. If it returns an error,
// the caller must discard what it has received.
func (s *disk) Load(f func(paxos.Write)) error {
	if err := s.checkUsable(); err != nil {
		return err
	}
	return s.fail(s.load(f))
}

func (s *disk) load(f func(paxos.Write)) error {
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	if len(s.pending) > 0 {
		if err := s.commit(func(*transaction) error { return nil }); err != nil {
			return err
		}
	}
	return s.loadTree(f)
}

// loadTree verifies the values of the tree, and calls f with each. It ignores the journals.
func (s *disk) loadTree(f func(paxos.Write)) error {
	return s.view(func(tx *bbolt.Tx) error {
		if err := s.loadMetadata(tx.Bucket(aboutBucket), f); err != nil {
			return err
		}
		var sum tally
		c := tx.Bucket(keysBucket).Cursor()
		for name, sealed := c.First(); name != nil; name, sealed = c.Next() {
			w, err := readKey(name, sealed)
			if err != nil {
				return err
			}
			sum.add(sealed)
			f(w)
		}
		return sum.compare(s.keys, keysBucket)
	})
}

func (s *disk) loadMetadata(b *bbolt.Bucket, f func(paxos.Write)) error {
	var sum tally
	c := b.Cursor()
	for name, sealed := c.First(); name != nil; name, sealed = c.Next() {
		v, ok := unseal(name, sealed)
		if !ok {
			return fmt.Errorf("%w: checksum mismatch in the value of %q", ErrDamaged, name)
		}
		switch string(name) {
		case string(sumName):
			continue
		case string(memberName):
			w, err := readMember(v)
			if err != nil {
				return err
			}
			f(w)
		}
		sum.add(sealed)
	}
	return sum.compare(s.about, aboutBucket)
}

func readMember(value []byte) (paxos.Write, error) {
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
		return w, fmt.Errorf("%w: checksum mismatch in the value of %q", ErrDamaged, name)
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
