package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// metadata has the sealed values of the about bucket.
type metadata map[string][]byte

// get returns the value of a name, and whether it exists and is intact.
func (m metadata) get(name []byte) ([]byte, bool) { return unseal(name, m[string(name)]) }

func (s *disk) readAbout() (metadata, error) {
	about := make(metadata)
	return about, s.snapshot.Load().scan(aboutBucket, firstName, func(name, sealed []byte) error {
		about[string(name)] = bytes.Clone(sealed)
		return nil
	})
}

// readMetadata reads the metadata of the tree: its format, journals, tallies and node.
func (s *disk) readMetadata() error {
	about, err := s.readAbout()
	if err != nil {
		return err
	}
	if err := s.readLayout(about); err != nil {
		return err
	}
	if err := s.readSum(about); err != nil {
		return err
	}
	if v, ok := about.get(nodeName); !ok || !s.readNode(v) {
		return fmt.Errorf("%w: the name of the node is unreadable", ErrDamaged)
	}
	return nil
}

// readLayout reads the format and, if it has journals, their ID and length and the last commit in
// the tree.
func (s *disk) readLayout(about metadata) error {
	v, ok := about.get(formatName)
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
	if v, ok = about.get(journalsName); !ok || len(v) != 3*8 {
		return fmt.Errorf("%w: the journal metadata is unreadable", ErrDamaged)
	}
	s.journalID = binary.BigEndian.Uint64(v)
	s.sectors = int(binary.BigEndian.Uint64(v[8:]))
	s.lastCommit = binary.BigEndian.Uint64(v[16:])
	s.lastInTree = s.lastCommit
	return nil
}

// readSum reads the expected tallies of the buckets. Every transaction writes them, so they must
// come from the last one.
func (s *disk) readSum(about metadata) error {
	v, ok := about.get(sumName)
	if !ok || len(v) != 5*8 {
		return fmt.Errorf("%w: the digest is unreadable", ErrDamaged)
	}
	word := func(i int) uint64 { return binary.BigEndian.Uint64(v[8*i:]) }
	if last := s.snapshot.Load().transaction; word(0) != last {
		return fmt.Errorf("%w: the digest is from transaction %d, but the last transaction is %d", ErrDamaged, word(0), last)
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
