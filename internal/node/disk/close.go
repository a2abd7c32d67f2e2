package disk

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Close implements Store.
func (s *disk) Close() error {
	err := errors.Join(unlessFull(s.marks.close()), unlessFull(s.capabilities.close()))
	if s.isClosed {
		return err
	}
	if s.isLoaded && !s.isAwaitingID() {
		err = errors.Join(s.finish(), err)
	}
	s.condition.close()
	s.isClosed = true
	if s.log != nil {
		err = errors.Join(err, s.log.Close())
	}
	for _, f := range []vfs.File{s.anchor.file, s.lock} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	return err
}

// finish ends the writes, and returns nil if the next start would find all of them.
func (s *disk) finish() error {
	if errors.Is(s.failed, ErrNoSpace) { // that write was not acknowledged, and the others are durable
		return s.CheckPaths()
	}
	if err := s.checkUsable(); err != nil {
		return err
	}
	s.log.AwaitSpace = nil
	err := unlessFull(s.log.Settle())
	if err == nil {
		err = s.log.CheckPaths()
	}
	if errors.Is(err, ErrMissing) { // the last chance to write a removed segment again
		err = s.log.Probe()
	}
	if err == nil {
		err = s.log.CheckComplete()
	}
	return s.confirm(err)
}

// unlessFull ignores a lack of space in a write that no promise or vote depends on.
func unlessFull(err error) error {
	if vfs.LacksSpace(err) || errors.Is(err, ErrNoSpace) {
		return nil
	}
	return err
}
