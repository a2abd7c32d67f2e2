package disk

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Append makes writes durable in the journal, with one sync. A batch that is too long for a
// journal, or cannot be journaled, goes directly into the tree.
func (s *disk) Append(ws []paxos.Write) error {
	if err := s.checkUsable(); err != nil {
		return err
	}
	if err := s.append(ws); err != nil {
		return s.fail(err)
	}
	return s.confirm()
}

func (s *disk) append(ws []paxos.Write) error {
	if err := s.pollCheckpoint(); err != nil {
		return err
	}
	cs, whole, err := changesOf(ws)
	switch needed := formatOf(ws); {
	case err != nil || len(ws) == 0:
		return err
	case s.format < needed:
		s.format = needed
		return s.commit(func(t *transaction) error { return errors.Join(t.putFormat(s.format), t.write(ws)) })
	case whole:
		return s.commit(func(t *transaction) error { return t.write(ws) })
	}
	s.payload = encode(s.payload[:0], cs)
	n := sectorsFor(len(s.payload))
	switch {
	case n > s.sectors:
		s.payload = nil // do not keep an unusually large buffer
		return s.commit(func(t *transaction) error { return t.change(cs...) })
	case n > s.sectors-s.journals[s.current].used:
		if err := s.rotateJournal(); err != nil {
			return err
		}
	}
	s.lastCommit++
	if err := s.journals[s.current].write(s.lastCommit, s.payload); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.add(cs)
	return nil
}

// formatOf returns the lowest format that can store the writes.
func formatOf(ws []paxos.Write) uint64 {
	needed := uint64(format)
	for i := range ws {
		switch r := &ws[i].Record; {
		case r.HasIntent():
			return formatIntents
		case r.HasProvisional():
			needed = formatProvisional
		case r.HasLineage():
			needed = max(needed, formatLineages)
		}
	}
	return needed
}

// HadIntents implements Store.
func (s *disk) HadIntents() bool { return s.format >= formatIntents }
