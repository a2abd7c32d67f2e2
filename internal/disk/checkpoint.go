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
	full, last := s.pending, s.lastCommit
	s.restartPending(full)
	s.current = 1 - s.current
	s.journals[s.current].used = 0
	s.checkpoint = startCheckpoint(func() error { return s.update(last, full.apply) })
	return nil
}

// restartPending empties the pending changes. applying has those that are not yet in the tree.
func (s *disk) restartPending(applying changes) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending, s.applying = make(changes), applying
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

// commit applies the journaled changes and then f to the tree, in one transaction. It consumes a
// commit number, so that the journals show a gap if the tree is replaced by an older copy.
func (s *disk) commit(f func(*transaction) error) error {
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	s.lastCommit++
	err := s.update(s.lastCommit, func(t *transaction) error {
		if err := s.pending.apply(t); err != nil {
			return err
		}
		return f(t)
	})
	if err != nil {
		return err
	}
	s.restartPending(nil)
	s.journals[s.current].used = 0
	return nil
}
