package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/status"
)

// A node whose disk is so full that even its reserve does not suffice behaves as if the disk hung,
// and recovers when there is space. It does not stop, because it still serves requests through the
// other members.

// spaceKeeperOf returns nil if a store does not manage its space.
func spaceKeeperOf(s disk.Store) disk.SpaceKeeper {
	keeper, _ := unwrap(s).(disk.SpaceKeeper)
	return keeper
}

// keepSpace makes the writes of a loaded store wait for space, and logs how its start has shrunk
// it.
func (c *committer) keepSpace() {
	keeper := spaceKeeperOf(c.disk)
	if keeper == nil {
		return
	}
	keeper.SetSpaceWaiter(c.awaitSpace)
	switch s := keeper.Shrinkage(); {
	case s.Err != nil:
		c.driver.Logger().Warn(`cannot shrink the data file, most of which is free; see "Shrinking the data file" in docs/operating/full-cluster.md`,
			"bytes", s.Before, "err", s.Err)
	case s.Before > 0:
		c.driver.Logger().Info("shrank the data file", "bytes_before", s.Before, "bytes", s.After)
	}
}

// awaitSpace is a disk.SpaceWaiter.
func (c *committer) awaitSpace(err error, attempt func() error) error {
	if c.countSpaceWaiters(1, err.Error()) == 1 {
		c.driver.Logger().Error("the disk is full and its reserve is exhausted, so this node cannot vote; "+
			"it continues when there is space", "err", err)
	}
	// An attempt can read the whole tree, so attempts get a fifth of the time at most.
	for next := time.Duration(0); errors.Is(err, disk.ErrNoSpace) && c.awaitPathCheck(); {
		if began := status.Monotonic(); began >= next {
			err = attempt()
			next = began + 5*(status.Monotonic()-began)
		}
	}
	if c.countSpaceWaiters(-1, "") == 0 && err == nil {
		c.driver.Logger().Info("the disk has space again")
	}
	return err
}

// countSpaceWaiters changes the number of writes that wait for space, and returns it.
func (c *committer) countSpaceWaiters(change int, cause string) int {
	defer c.driver.NotifyChange()
	h := &c.health
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spaceWaiters += change
	if change > 0 || h.spaceWaiters == 0 {
		h.noSpace = cause
	}
	if h.spaceWaiters == 0 && h.busy { // the operation has not hung so far
		h.began = status.Monotonic()
		h.watchdog.Reset(status.DiskStallTimeout)
	}
	h.notifyWaiters()
	return h.spaceWaiters
}

// needsReclaim reports whether reclaim may give the store more room.
func (c *committer) needsReclaim() bool {
	keeper := spaceKeeperOf(c.disk)
	return keeper != nil && keeper.NeedsReclaim()
}

// reclaim makes deletes and freed space count as room, although the node may write nothing.
func (c *committer) reclaim() {
	if err := c.timed(spaceKeeperOf(c.disk).Reclaim); err != nil {
		c.driver.Fail(fmt.Errorf("cannot write to the disk: %w", err))
	}
}

// lackOfSpace returns the error of a write that waits for space, or "".
func (c *committer) lackOfSpace() string {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	return c.health.noSpace
}
