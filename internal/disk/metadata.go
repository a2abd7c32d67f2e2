package disk

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// readMetadata reads the metadata of the tree: its format, journals, tallies and node.
func (s *disk) readMetadata() error {
	return s.view(func(tx *bbolt.Tx) error {
		about, keys := tx.Bucket(aboutBucket), tx.Bucket(keysBucket)
		if about == nil && keys == nil {
			return ErrForeign
		}
		if about == nil || keys == nil {
			return fmt.Errorf("%w: the file is incomplete", ErrDamaged)
		}
		if err := s.readLayout(about); err != nil {
			return err
		}
		if err := s.readSum(tx, about); err != nil {
			return err
		}
		v, ok := unseal(nodeName, about.Get(nodeName))
		if !ok || !s.readNode(v) {
			return fmt.Errorf("%w: the name of the node is unreadable", ErrDamaged)
		}
		return nil
	})
}

// readLayout reads the format and, if it has journals, their ID and length and the last commit in
// the tree.
func (s *disk) readLayout(about *bbolt.Bucket) error {
	v, ok := unseal(formatName, about.Get(formatName))
	f, n := binary.Uvarint(v)
	s.format = f
	switch {
	case !ok || n <= 0:
		return fmt.Errorf("%w: the format number is unreadable", ErrDamaged)
	case f == formatNoJournals:
		return nil
	case f < formatNoReservations || f > formatIntents:
		return fmt.Errorf("%w: %d; this version supports %d to %d, so run a later one", ErrFormat, f, formatNoJournals, formatIntents)
	}
	if v, ok = unseal(journalsName, about.Get(journalsName)); !ok || len(v) != 3*8 {
		return fmt.Errorf("%w: the journal metadata is unreadable", ErrDamaged)
	}
	s.journalID = binary.BigEndian.Uint64(v)
	s.sectors = int(binary.BigEndian.Uint64(v[8:]))
	s.lastCommit = binary.BigEndian.Uint64(v[16:])
	return nil
}

// readSum reads the expected tallies of the buckets. Every transaction writes them, so they must
// come from the last one.
func (s *disk) readSum(tx *bbolt.Tx, about *bbolt.Bucket) error {
	v, ok := unseal(sumName, about.Get(sumName))
	if !ok || len(v) != 5*8 {
		return fmt.Errorf("%w: the digest is unreadable", ErrDamaged)
	}
	word := func(i int) uint64 { return binary.BigEndian.Uint64(v[8*i:]) }
	if word(0) != uint64(tx.ID()) {
		return fmt.Errorf("%w: the digest is from transaction %d, but the last transaction is %d", ErrDamaged, word(0), tx.ID())
	}
	s.transaction, s.about, s.keys = word(0), tally{word(1), word(2)}, tally{word(3), word(4)}
	return nil
}

// readNode decodes the value of node and reports whether it is valid. It has the length-prefixed
// name, the incarnation of the member ID, and the latest incarnation.
func (s *disk) readNode(v []byte) bool {
	n, used := binary.Uvarint(v)
	if used <= 0 || uint64(len(v)-used) != n+16 {
		return false
	}
	v = v[used:]
	s.self = paxos.NodeID{Name: string(v[:n]), Incarnation: binary.BigEndian.Uint64(v[n:])}
	s.incarnation = binary.BigEndian.Uint64(v[n+8:])
	return true
}
