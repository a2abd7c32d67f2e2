package driver

import (
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
)

// A node whose disk is so full that even its reserve does not suffice behaves as if the disk hung,
// and recovers when there is space. It does not stop, because it still serves requests through the
// other members.

// spaceKeeperOf returns nil if a store does not manage its space.
func spaceKeeperOf(s disk.Store) disk.SpaceKeeper {
	keeper, _ := unwrap(s).(disk.SpaceKeeper)
	return keeper
}

// keepSpace makes the writes of a loaded store wait for space.
func (c *committer) keepSpace() {
	if keeper := spaceKeeperOf(c.disk); keeper != nil {
		keeper.SetSpaceWaiter(c.awaitSpace)
	}
}

// awaitSpace is a disk.SpaceWaiter.
func (c *committer) awaitSpace(err error, attempt func() error) error {
	if c.countSpaceWaiters(1, err.Error()) == 1 {
		c.driver.Logger().Error("the disk is full and its reserve is exhausted, so this node cannot vote; "+
			"it continues when there is space", "err", err)
	}
	for errors.Is(err, disk.ErrNoSpace) && c.awaitPathCheck() {
		err = attempt()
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

// needsReclaim reports whether reclaim has work.
func (c *committer) needsReclaim() bool {
	keeper := spaceKeeperOf(c.disk)
	return keeper != nil && keeper.NeedsReclaim()
}

// reclaim restores the reserve and returns the space of deleted values, although the node may write
// nothing. It works in short steps, and leaves at least half of the time to the writes.
func (c *committer) reclaim() {
	began, hasMore := status.Monotonic(), false
	err := c.timed(func() (err error) {
		hasMore, err = spaceKeeperOf(c.disk).Reclaim()
		return err
	})
	if err != nil {
		c.driver.Fail(fmt.Errorf("cannot write to the disk: %w", err))
	} else if hasMore {
		time.AfterFunc(status.Monotonic()-began, func() { wakeUp(c.reclaims) })
	}
}

// lackOfSpace returns the error of a write that waits for space, or "".
func (c *committer) lackOfSpace() string {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	return c.health.noSpace
}
