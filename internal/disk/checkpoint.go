package disk

// A checkpoint applies a full journal to the tree, while Append continues in the other journal. A
// journal is reused only after its checkpoint has completed.

// Checkpointer is a Store whose Append may have to wait for a checkpoint.
type Checkpointer interface {
	// RunningCheckpoint returns a channel that is closed when the running checkpoint ends, or nil
	// if none is running. Only Append starts one, and must not be called concurrently.
	RunningCheckpoint() <-chan struct{}
}

type checkpoint struct {
	// ended is closed once err is set.
	ended chan struct{}
	err   error
}

// startCheckpoint runs apply in the background.
func startCheckpoint(apply func() error) *checkpoint {
	c := &checkpoint{ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		c.err = apply()
	}()
	return c
}

// RunningCheckpoint implements Checkpointer.
func (s *disk) RunningCheckpoint() <-chan struct{} {
	if s.checkpoint == nil {
		return nil
	}
	select {
	case <-s.checkpoint.ended:
		return nil
	default:
		return s.checkpoint.ended
	}
}

// rotateJournal switches to the other journal and starts a checkpoint of the full one. It first
// waits for the previous checkpoint.
func (s *disk) rotateJournal() error {
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	full, last := s.beginApplying(), s.lastCommit
	s.current = 1 - s.current
	s.journals[s.current].used = 0
	s.checkpoint = startCheckpoint(func() error { return s.applyJournal(full, last, nil) })
	return nil
}

// beginApplying takes the pending changes. Reads still find them until applyJournal succeeds.
func (s *disk) beginApplying() changes {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending, s.applying = make(changes, len(s.pending)), s.pending
	s.usage.pending, s.usage.applying = 0, s.usage.pending
	return s.applying
}

// applyJournal is apply for the result of beginApplying.
func (s *disk) applyJournal(all changes, last uint64, finish func(*transaction) error) error {
	if err := s.apply(all.sorted(), last, finish); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applying, s.usage.applying = nil, 0
	return nil
}

// awaitCheckpoint waits for the running checkpoint, if any, and returns its error.
func (s *disk) awaitCheckpoint() error {
	if s.checkpoint == nil {
		return nil
	}
	<-s.checkpoint.ended
	err := s.checkpoint.err
	s.checkpoint = nil
	return err
}

// pollCheckpoint returns the error of a completed checkpoint without blocking.
func (s *disk) pollCheckpoint() error {
	if s.RunningCheckpoint() != nil {
		return nil
	}
	return s.awaitCheckpoint()
}

// commit applies the journaled changes to the tree, and then f atomically. It consumes a commit
// number, so that the journals show a gap if the tree is replaced by an older copy.
func (s *disk) commit(f func(*transaction) error) error {
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	s.lastCommit++
	s.journals[s.current].used = 0
	return s.applyJournal(s.beginApplying(), s.lastCommit, f)
}

// flush applies the journaled changes to the tree.
func (s *disk) flush() error {
	if err := s.awaitCheckpoint(); err != nil || len(s.pending) == 0 {
		return err
	}
	s.journals[s.current].used = 0
	return s.applyJournal(s.beginApplying(), s.lastCommit, nil)
}
