package roster

import "context"

// olderSupervisor is a model of the protocol of releases 0.2 to 0.5.
type olderSupervisor struct {
	*node
	// leavesReliably exempts Leave from failures, which that protocol does not tolerate.
	leavesReliably bool
}

func (s olderSupervisor) Join(ctx context.Context) error {
	if _, err := s.Put(ctx, Key{Type: Registration, Node: s.name}, "", Entry{}); err != nil {
		return err
	}
	lock, err := s.Get(ctx, Key{Type: Ending})
	if lock.Exists() {
		return ErrLocked
	}
	return err
}

func (s olderSupervisor) Leave(ctx context.Context) error {
	s.pause()
	if s.entries[Key{Type: Ending}].Exists() {
		return ErrLocked
	}
	lock := s.put(Key{Type: Ending}, "", Entry{})
	s.isReliable = s.leavesReliably
	err := s.deregister(ctx)
	s.isReliable = false
	s.pause()
	s.release(lock) // after a crash or a partition, its tie to the node does that
	return err
}

func (s olderSupervisor) deregister(ctx context.Context) error {
	if err := s.releaseCurrent(ctx, Key{Type: Registration, Node: s.name}); err != nil {
		return err
	}
	if others, err := s.Registrations(ctx); err != nil || len(others) > 0 {
		return err
	}
	return s.releaseCurrent(ctx, Key{Type: Generation})
}

func (s olderSupervisor) releaseCurrent(ctx context.Context, key Key) error {
	e, err := s.Get(ctx, key)
	if err != nil {
		return err
	}
	return s.Release(ctx, e)
}
