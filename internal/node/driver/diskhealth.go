package driver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
)

const (
	// diskProofAge is how long a completed operation shows that the disk works. After that a report
	// probes the disk, because an idle node would not notice that it hangs.
	diskProofAge = time.Second
	// diskCloseTimeout is how long an operation may hang before a stopping node no longer waits for
	// it.
	diskCloseTimeout = 4 * time.Second
)

// diskHealth tracks the operation that the committer has in flight.
type diskHealth struct {
	mu sync.Mutex
	// began is when that operation began, and completed when the last one returned, by
	// status.Monotonic.
	began, completed time.Duration
	busy, stalled    bool
	// missing is the text of the disk.ErrMissing for which the operation waits; "" if there is
	// none. It implies stalled.
	missing string
	// spaceWaiters is the number of writes that wait for space, and noSpace the error of the
	// latest.
	spaceWaiters int
	noSpace      string
	// watchdog fires when the operation has taken status.DiskStallTimeout.
	watchdog *time.Timer
	// known is closed when the next operation returns or stalls; nil if no caller waits for that.
	known chan struct{}
}

// isStalled reports whether writes wait for the disk, for a file or for space. It is called with mu
// held.
func (h *diskHealth) isStalled() bool { return h.stalled || h.spaceWaiters > 0 }

// notifyWaiters wakes the callers that wait for the state of the disk. It is called with mu held.
func (h *diskHealth) notifyWaiters() {
	if h.known != nil {
		close(h.known)
		h.known = nil
	}
}

// inFlight returns how long the current operation has taken; 0 if there is none. It is called with
// mu held.
func (h *diskHealth) inFlight() time.Duration {
	if !h.busy {
		return 0
	}
	return status.Monotonic() - h.began
}

// timed runs an operation on the disk under the watchdog.
func (c *committer) timed(operation func() error) error {
	h := &c.health
	h.mu.Lock()
	h.busy, h.began = true, status.Monotonic()
	if h.watchdog == nil {
		h.watchdog = time.AfterFunc(status.DiskStallTimeout, c.onWatchdog)
	} else {
		h.watchdog.Reset(status.DiskStallTimeout)
	}
	h.mu.Unlock()

	err := operation()

	h.mu.Lock()
	h.watchdog.Stop()
	recovered := h.stalled
	if recovered && err == nil {
		message := "the disk responds again"
		if h.missing != "" {
			message = "the files of the data directory are in place again"
		}
		c.driver.Logger().Info(message, "after", h.inFlight().Round(time.Millisecond))
	}
	h.busy, h.stalled, h.missing, h.completed = false, false, "", status.Monotonic()
	h.notifyWaiters()
	h.mu.Unlock()
	if recovered {
		c.driver.NotifyChange()
	}
	return err
}

func (c *committer) onWatchdog() {
	h := &c.health
	h.mu.Lock()
	stalls := !h.isStalled() && h.inFlight() >= status.DiskStallTimeout // the timer may be that of an earlier operation
	if stalls {
		h.stalled = true
		c.driver.Logger().Error("the disk does not respond, so this node cannot vote; check the device, and restart no other member",
			"waited", status.DiskStallTimeout)
		h.notifyWaiters()
	}
	h.mu.Unlock()
	if stalls {
		c.driver.NotifyChange()
	}
}

// check returns nil if the state of the disk is known. Otherwise it requests a probe, and returns a
// channel that is closed when the state is known. It is called with the health's mu held.
func (c *committer) check() <-chan struct{} {
	h := &c.health
	if h.isStalled() || h.completed != 0 && status.Monotonic()-h.completed < diskProofAge {
		return nil
	}
	if h.known == nil {
		h.known = make(chan struct{})
		if !h.busy {
			wakeUp(c.probes)
		}
	}
	return h.known
}

// probe tests the disk. A failure stops the driver, like that of any write.
func (c *committer) probe() {
	if err := c.timed(func() error { return c.awaitFiles(probe(c.disk)) }); err != nil {
		c.driver.Fail(fmt.Errorf("cannot write to the disk: %w", err))
	}
}

func probe(s disk.Store) error {
	if p, ok := s.(disk.Prober); ok {
		return p.Probe()
	}
	return nil
}

// condition reports whether the disk is stalled, for how many milliseconds a pending operation or
// probe has run, and which file it waits for. It does not wait for the disk.
func (c *committer) condition() (stalled bool, waited int64, missing string) {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	if stalled = c.health.isStalled(); c.check() != nil || stalled {
		waited = max(c.health.inFlight().Milliseconds(), 1)
	}
	return stalled, waited, c.health.missing
}

// awaitClose closes done when the disk is closed, or when it hangs. A system call cannot be
// canceled, so the committer then stays behind, and closes the disk if the call returns.
func (c *committer) awaitClose() {
	defer close(c.done)
	began := status.Monotonic()
	for {
		c.health.mu.Lock()
		waited := c.health.inFlight()
		if c.health.missing != "" || c.health.spaceWaiters > 0 { // that wait ends with the driver, so the disk gets the whole timeout
			waited = min(status.Monotonic()-began, waited)
		}
		c.health.mu.Unlock()
		if waited >= diskCloseTimeout {
			c.driver.Logger().Error("the node stops without closing its disk, which does not respond; "+
				"the data directory stays locked until it does, or until this process exits", "waited", waited.Round(time.Second))
			return
		}
		select {
		case <-c.closed:
			return
		case <-time.After(diskCloseTimeout - waited):
		}
	}
}

// committer returns the node's committer, or nil on an in-memory node.
func (d *Driver) committer() *committer {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.disk
}

// DiskStalled reports whether an operation on the disk has been in flight for
// status.DiskStallTimeout, or waits for a missing file or for space.
func (d *Driver) DiskStalled() bool {
	c := d.committer()
	if c == nil {
		return false
	}
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	return c.health.isStalled()
}

// CheckDisk waits until the disk is known to work or to be stalled, at most about
// status.DiskStallTimeout. It probes an idle disk.
func (d *Driver) CheckDisk(ctx context.Context) {
	c := d.committer()
	if c == nil {
		return
	}
	c.health.mu.Lock()
	known := c.check()
	c.health.mu.Unlock()
	if known != nil {
		select {
		case <-known:
		case <-d.Ended():
		case <-ctx.Done():
		}
	}
}
