package disk

// A checkpoint applies a full journal to the tree, while Append continues in the other journal. A journal is reused
// only after its checkpoint has completed.

// rotateJournal switches to the other journal and starts a checkpoint of the full one. It first waits for the
// previous checkpoint.
func (s *disk) rotateJournal() error {
	if err := s.await(); err != nil {
		return err
	}
	full, last := s.unfolded, s.number
	s.unfolded, s.current = make(changes), 1-s.current
	s.journals[s.current].used = 0
	ended := make(chan error, 1)
	s.folding = ended
	go func() { ended <- s.update(last, full.apply) }()
	return nil
}

// await waits for the running checkpoint, if any, and returns its error.
func (s *disk) await() error {
	if s.folding == nil {
		return nil
	}
	err := <-s.folding
	s.folding = nil
	return err
}

// folded returns the error of a completed checkpoint without blocking.
func (s *disk) folded() error {
	if len(s.folding) == 0 {
		return nil
	}
	return s.await()
}

// commit applies the journaled changes and then f to the tree, in one transaction. It consumes a commit number, so
// that the journals show a gap if the tree is replaced by an older copy.
func (s *disk) commit(f func(*transaction) error) error {
	if err := s.await(); err != nil {
		return err
	}
	s.number++
	err := s.update(s.number, func(t *transaction) error {
		if err := s.unfolded.apply(t); err != nil {
			return err
		}
		return f(t)
	})
	if err != nil {
		return err
	}
	s.unfolded = make(changes)
	s.journals[s.current].used = 0
	return nil
}
