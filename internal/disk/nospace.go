package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// When the reserve is exhausted too, a write waits for space, and to the node the disk hangs. A
// batch waits before it enters a journal, so a start has room to apply the journals.

// A SpaceWaiter is called when a write has failed with cause, an ErrNoSpace. It repeats attempt
// until that returns anything else or the node stops, and returns the last result. A checkpoint and
// Append may call it concurrently.
type SpaceWaiter func(cause error, attempt func() error) error

// maxShortChange is the size in bytes up to which changes may use the last quarter of the reserve.
// Deletes, renewals and locks are that short.
const maxShortChange = 1024

// SetSpaceWaiter implements SpaceKeeper.
func (s *disk) SetSpaceWaiter(w SpaceWaiter) { s.awaitSpace = w }

// lacksSpace reports whether a write has failed because the disk or a quota is full, and may be
// repeated. bbolt keeps only the text of some errors.
func lacksSpace(err error) bool {
	if err == nil || errors.Is(err, ErrFailed) {
		return false
	}
	return slices.ContainsFunc(noSpaceErrors, func(target error) bool {
		return errors.Is(err, target) || strings.HasSuffix(err.Error(), ": "+target.Error())
	})
}

// adviseOnSpace turns an error of a full disk into an ErrNoSpace that states how much to free.
func (s *disk) adviseOnSpace(err error) error {
	if !lacksSpace(err) || errors.Is(err, ErrNoSpace) {
		return err
	}
	u := s.currentUsage()
	needed := max(u.reserve, baseReserve*s.journalLength()) + treeOverhead*(u.pending+u.applying) + u.longestValue
	return fmt.Errorf("%w: %w; free %d MiB on its volume, or enlarge the volume", ErrNoSpace, err, needed>>20+1)
}

// awaitRoom returns when the tree's file has room for a batch.
func (s *disk) awaitRoom(cs []change, isJournaled bool) error {
	needed, longest := measure(cs)
	if isJournaled {
		needed *= treeOverhead
	}
	s.changeUsage(func(u *usage) { u.longestValue = max(u.longestValue, longest) })
	lacking := func() int64 {
		u := s.currentUsage()
		if longest <= maxShortChange {
			return needed + minRoom - u.owned() - u.fragmented
		}
		return needed + max(minRoom, u.reserve/4) - u.owned()
	}
	if needed == 0 || lacking() <= 0 {
		return nil
	}
	if err := s.awaitCheckpoint(); err != nil {
		return err
	}
	attempt := func() error { return s.allocate(lacking()) }
	if err := attempt(); !lacksSpace(err) {
		return err
	}
	if err := s.flush(); err != nil { // the journals may need less than was assumed, or free pages
		return err
	}
	return s.waitAfter(attempt(), attempt)
}

// retry runs a write, and repeats it while it lacks space. Each attempt must write all its data,
// because a failed sync may have discarded them.
func (s *disk) retry(attempt func() error) error { return s.retryAfter(attempt(), attempt) }

// retryAfter is retry after a first attempt that has returned err.
func (s *disk) retryAfter(err error, attempt func() error) error {
	if lacksSpace(err) && s.releaseReserve() == nil {
		if err = attempt(); lacksSpace(err) { // take it back before another program takes it
			s.changeUsage(func(u *usage) { u.isReleased = false })
			s.restoreReserve()
		}
	}
	return s.waitAfter(err, attempt)
}

// waitAfter is retryAfter without a release of the reserve.
func (s *disk) waitAfter(err error, attempt func() error) error {
	if !lacksSpace(err) || s.awaitSpace == nil {
		return err
	}
	return s.awaitSpace(wrapError(s.path, s.adviseOnSpace(err)), func() error { return s.adviseOnSpace(attempt()) })
}

// settleTransaction determines the outcome of a transaction that has failed for lack of space. It
// returns nil if that is committed and durable after all, cause if it has no effect, and otherwise
// ErrFailed.
//
// If a sync has failed, the disk, the page cache and bbolt's free pages may disagree on whether the
// meta page was written. The next transaction could then overwrite pages that are in use.
func (s *disk) settleTransaction(cause error) error {
	if e, ok := errors.AsType[*fs.PathError](cause); ok && e.Op == "write" && s.checkTree() == nil {
		return cause
	}
	m, err := s.resynchronize()
	switch {
	case err != nil: // not wrapped, because ErrMissing would mean that the writes are in the files
		return fmt.Errorf("%w: cannot recover from a failed sync: %v", ErrFailed, err)
	case m.transaction == s.transaction+1:
		return nil
	}
	return cause
}

// resynchronize makes the meta pages durable as they are now, opens the tree in bbolt again, and
// returns the last meta page.
func (s *disk) resynchronize() (m metaPage, err error) {
	attempt := func() error { return rewriteStart(s.tree, 2*s.snapshot.Load().pageSize) }
	if err := s.waitAfter(attempt(), attempt); err != nil {
		return m, err
	}
	if err := errors.Join(s.CheckPaths(), recovering(s.db.Close)); err != nil {
		return m, err
	}
	db, err := openDB(s.absolutePath, false)
	if err != nil {
		return m, err
	}
	s.db = db
	return lastMeta(s.tree)
}
