package disk

import "github.com/paxoskv/paxoskv/internal/paxos"

// Append makes writes durable in the journal, with one sync. A batch that is too long for a
// journal, or cannot be journaled, goes directly into the tree.
func (s *disk) Append(ws []paxos.Write) error {
	if err := s.checkWritable(); err != nil {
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
	if err != nil || len(ws) == 0 {
		return err
	}
	n := sectorsFor(encodedLength(cs))
	if err := s.awaitRoom(cs, n <= s.sectors); err != nil {
		return err
	}
	if err := s.raiseFormat(formatOf(ws)); err != nil {
		return err
	}
	switch {
	case whole:
		return s.commitWrites(ws)
	case n > s.sectors:
		// bbolt splits a leaf only at the commit, so unordered insertions take quadratic time.
		latest := make(changes, len(cs))
		latest.add(cs)
		return s.commit(func(t *transaction) error { return t.change(latest.sorted()...) })
	case n > s.sectors-s.journals[s.current].used:
		if err := s.rotateJournal(); err != nil {
			return err
		}
	}
	s.payload = encode(s.payload[:0], cs)
	s.lastCommit++
	if err := s.retry(func() error { return s.journals[s.current].write(s.lastCommit, s.payload) }); err != nil {
		return err
	}
	s.addPending(cs)
	return nil
}

// raiseFormat makes a format durable before the first write that needs it.
func (s *disk) raiseFormat(needed uint64) error {
	if needed <= s.format {
		return nil
	}
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	s.format = needed
	return s.apply(nil, s.lastInTree, func(t *transaction) error { return t.putFormat(needed) })
}

// commitWrites applies a batch directly to the tree.
func (s *disk) commitWrites(ws []paxos.Write) error {
	if lastDemotion(ws) >= 0 {
		if err := s.demoteStoredVotes(); err != nil {
			return err
		}
	}
	return s.commit(func(t *transaction) error { return t.write(ws) })
}

// addPending records changes that are durable in a journal.
func (s *disk) addPending(cs []change) {
	var replaced []Replaced
	for _, c := range cs {
		if isVote(c.name) {
			replaced = appendReplaced(replaced, c.name, s.pending[string(c.name)])
		}
	}
	s.offerReplaced(replaced)
	total, _ := measure(cs)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending.add(cs)
	s.usage.pending += total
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
