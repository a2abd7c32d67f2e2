package acceptor

import (
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// dictionary has what many rows of an acceptor have in common, so that a row stores a small number
// instead. It only grows.
type dictionary struct {
	proposers proposers
	// origins has one element for each proposer, up to the highest that has created an entry.
	origins []origin
	heads   heads
}

func newDictionary() dictionary { return dictionary{proposers: newProposers()} }

// origin has the counter and the epoch of an early row of a proposer. Those of its other rows are
// usually close and equal, but may have any value.
type origin struct {
	counter uint64
	epoch   paxos.Epoch
}

// originOf returns the number and the origin of the proposer of a vote's entry.
func (d *dictionary) originOf(h *paxos.Held) (proposer uint64, _ origin) {
	proposer = d.proposers.number(h.Entry.Rev.Proposer)
	for uint64(len(d.origins)) <= proposer {
		d.origins = append(d.origins, origin{h.Entry.Rev.Counter, h.Epoch})
	}
	return proposer, d.origins[proposer]
}

// heads interns the beginnings of keys as small numbers. Number 0 is the empty head.
type heads struct {
	// all has the heads from number 1 on.
	all     []string
	numbers map[string]uint64
	last    uint64
}

const (
	// maxHeads bounds the memory for the heads of buckets that no longer exist.
	maxHeads = 4096
	// A term begins with a version and a type, and most types continue with a number of four bytes.
	termTypeBytes, termNumberBytes = 2, 4
)

// headOf returns the beginning of a key that it has in common with many others: the prefix of its
// bucket, the type of its term, and the leading zeros of the term's length or value.
func headOf(key paxos.Key) string {
	prefix, ok := paxos.BucketPrefix(key)
	if !ok {
		return ""
	}
	end := min(len(prefix)+termTypeBytes, len(key))
	limit := min(end+termNumberBytes-1, len(key))
	for end < limit && key[end] == 0 {
		end++
	}
	return string(key[:end])
}

// cut returns the number of a key's head, and the rest of the key.
func (s *heads) cut(key paxos.Key) (number uint64, tail string) {
	if head := headOf(key); head != s.text(s.last) {
		s.last = s.number(head)
	}
	return s.last, string(key[len(s.text(s.last)):])
}

// number returns 0 if a head is new and there is no room for it.
func (s *heads) number(head string) uint64 {
	if n, ok := s.numbers[head]; ok || head == "" || len(s.all) == maxHeads {
		return n
	}
	if s.numbers == nil {
		s.numbers = make(map[string]uint64)
	}
	head = strings.Clone(head)
	s.all = append(s.all, head)
	s.numbers[head] = uint64(len(s.all))
	return uint64(len(s.all))
}

func (s *heads) text(number uint64) string {
	if number == 0 {
		return ""
	}
	return s.all[number-1]
}

// proposers interns the proposer IDs of packed ballots as small numbers. Number 0 is the zero
// NodeID.
type proposers struct {
	all     []paxos.NodeID
	numbers map[paxos.NodeID]uint64
	last    uint64
}

func newProposers() proposers {
	return proposers{all: make([]paxos.NodeID, 1), numbers: make(map[paxos.NodeID]uint64)}
}

func (p *proposers) number(id paxos.NodeID) uint64 {
	switch id {
	case paxos.NodeID{}:
		return 0
	case p.all[p.last]:
		return p.last
	}
	n, ok := p.numbers[id]
	if !ok {
		n = uint64(len(p.all))
		p.all, p.numbers[id] = append(p.all, id), n
	}
	p.last = n
	return n
}
