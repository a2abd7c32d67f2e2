package disk

import (
	"os"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Space describes the use of the disk by a store.
type Space = seglog.Space

// A SpaceWaiter waits until a write that lacks space succeeds.
type SpaceWaiter = seglog.SpaceWaiter

// SpaceKeeper is a Store that manages the space on its disk.
type SpaceKeeper interface {
	// SetSpaceWaiter makes writes wait on a full disk instead of failing. Call it after Load.
	SetSpaceWaiter(SpaceWaiter)
	// NeedsReclaim reports whether Reclaim has work. It may be called concurrently with any method.
	NeedsReclaim() bool
	// Reclaim restores the reserve, and does a short part of the work that repairs damaged files,
	// or returns the space of deleted values to the file system. It reports whether it should be
	// called again.
	Reclaim() (hasMore bool, err error)
}

// Space implements Store.
func (s *disk) Space() Space {
	if c := s.conversion.Load(); c != nil {
		return Space{Files: c.bytes, Used: c.bytes}
	}
	return s.log.Space()
}

// SetSpaceWaiter implements SpaceKeeper.
func (s *disk) SetSpaceWaiter(w SpaceWaiter) {
	s.log.AwaitSpace = func(cause error, attempt func() error) error {
		return w(wrapError(s.path, cause), attempt)
	}
}

// NeedsReclaim implements SpaceKeeper.
func (s *disk) NeedsReclaim() bool {
	if s.conversion.Load() != nil || s.isAwaitingID() {
		return false
	}
	return s.log.NeedsReclaim() || s.anchor.isDamaged.Load() || s.condition.isSaveDue() || s.hasJustLostAccess()
}

// hasJustLostAccess reports whether the program has dropped its privileges since the last Reclaim.
// It tries the anchor, because on Windows an open spare file could not be renamed.
func (s *disk) hasJustLostAccess() bool {
	return !s.hasLostAccess.Load() && vfs.IsForbidden(s.fs, s.anchor.path, os.O_RDONLY)
}

// Reclaim implements SpaceKeeper.
func (s *disk) Reclaim() (hasMore bool, err error) {
	if err := s.checkWritable(); err != nil || s.isAwaitingID() {
		return false, err
	}
	s.condition.saveIfDue()
	if err := s.repairAnchor(); err != nil {
		return false, s.fail(err)
	}
	if s.hasJustLostAccess() {
		s.log.DropForbiddenSpares()
		s.hasLostAccess.Store(true)
	}
	hasMore, err = s.log.Reclaim()
	return hasMore, s.fail(err)
}
