package disk

// Folding brings into the tree what a journal holds. It runs beside Append, which goes on in
// the other journal. A journal is written again only when the tree has all of it.

// rotateJournal goes on in the other journal, and begins to fold the one that was in use. It waits
// if the other one is still being folded.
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

// await waits until nothing is being folded, and returns the error of the folding.
func (s *disk) await() error {
	if s.folding == nil {
		return nil
	}
	err := <-s.folding
	s.folding = nil
	return err
}

// folded returns the error of a folding that has ended. It does not wait.
func (s *disk) folded() error {
	if len(s.folding) == 0 {
		return nil
	}
	return s.await()
}

// commit makes a change in the tree itself, after all that the journals hold, and in the same
// transaction. It is a commit with a number of its own, so that the journals show a gap if
// the tree is replaced by an earlier one.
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
