package driver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// diskProofAge is how long a completed operation shows that the disk works. After that a report probes the disk,
	// because an idle node would not notice that it hangs.
	diskProofAge = time.Second
	// diskCloseTimeout is how long an operation may hang before a stopping node no longer waits for it.
	diskCloseTimeout = 4 * time.Second
)

// diskHealth tracks the operation that the committer has in flight.
type diskHealth struct {
	mu sync.Mutex
	// began is when that operation began, and completed when the last one returned, by latency.Now.
	began, completed time.Duration
	busy, stalled    bool
	// watchdog fires when the operation has taken status.DiskStallTimeout.
	watchdog *time.Timer
	// verdict is closed when the next operation returns or stalls; nil if no caller waits for that.
	verdict chan struct{}
}

// decide wakes the callers that wait for a verdict. It is called with mu held.
func (h *diskHealth) decide() {
	if h.verdict != nil {
		close(h.verdict)
		h.verdict = nil
	}
}

// inFlight returns how long the current operation has taken; 0 if there is none. It is called with mu held.
func (h *diskHealth) inFlight() time.Duration {
	if !h.busy {
		return 0
	}
	return status.Monotonic() - h.began
}

// timed runs an operation on the disk under the watchdog.
func (d *committer) timed(operation func() error) error {
	h := &d.health
	h.mu.Lock()
	h.busy, h.began = true, status.Monotonic()
	if h.watchdog == nil {
		h.watchdog = time.AfterFunc(status.DiskStallTimeout, d.onWatchdog)
	} else {
		h.watchdog.Reset(status.DiskStallTimeout)
	}
	h.mu.Unlock()

	err := operation()

	h.mu.Lock()
	h.watchdog.Stop()
	recovered := h.stalled
	if recovered && err == nil {
		d.store.Logger().Info("the disk responds again", "after", h.inFlight().Round(time.Millisecond))
	}
	h.busy, h.stalled, h.completed = false, false, status.Monotonic()
	h.decide()
	h.mu.Unlock()
	if recovered {
		d.store.NotifyChange()
	}
	return err
}

func (d *committer) onWatchdog() {
	h := &d.health
	h.mu.Lock()
	stalls := !h.stalled && h.inFlight() >= status.DiskStallTimeout // the timer may be that of an earlier operation
	if stalls {
		h.stalled = true
		d.store.Logger().Error("the disk does not respond, so this node cannot vote; check the device, and restart no other member",
			"waited", status.DiskStallTimeout)
		h.decide()
	}
	h.mu.Unlock()
	if stalls {
		d.store.NotifyChange()
	}
}

// check returns nil if the state of the disk is known. Otherwise it requests a probe, and returns a channel that is
// closed when the state is known. It is called with the health's mu held.
func (d *committer) check() <-chan struct{} {
	h := &d.health
	if h.stalled || h.completed != 0 && status.Monotonic()-h.completed < diskProofAge {
		return nil
	}
	if h.verdict == nil {
		h.verdict = make(chan struct{})
		if !h.busy {
			wakeUp(d.probes)
		}
	}
	return h.verdict
}

// probe tests the disk. A failure stops the store, like that of any write.
func (d *committer) probe() {
	if err := d.timed(func() error { return probe(d.disk) }); err != nil {
		d.store.Fail(fmt.Errorf("writing to the disk has failed: %w", err))
	}
}

func probe(s disk.Store) error {
	if p, ok := s.(disk.Prober); ok {
		return p.Probe()
	}
	return nil
}

// condition reports whether the disk is stalled, and for how many milliseconds a pending operation or probe has run. It
// does not wait for the disk.
func (d *committer) condition() (stalled bool, waited int64) {
	d.health.mu.Lock()
	defer d.health.mu.Unlock()
	if stalled = d.health.stalled; d.check() != nil || stalled {
		waited = max(d.health.inFlight().Milliseconds(), 1)
	}
	return stalled, waited
}

// awaitClose closes ended when the disk is closed, or when it hangs. A system call cannot be canceled, so the
// committer then stays behind, and closes the disk if the call returns.
func (d *committer) awaitClose() {
	defer close(d.ended)
	for {
		d.health.mu.Lock()
		waited := d.health.inFlight()
		d.health.mu.Unlock()
		if waited >= diskCloseTimeout {
			d.store.Logger().Error("the node stops without closing its disk, which does not respond; "+
				"the data directory stays locked until it does, or until this process exits", "waited", waited.Round(time.Second))
			return
		}
		select {
		case <-d.closed:
			return
		case <-time.After(diskCloseTimeout - waited):
		}
	}
}

// committer returns that of the node; nil if it has no data directory.
func (s *Driver) committer() *committer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk
}

// DiskStalled reports whether an operation on the disk has been in flight for status.DiskStallTimeout.
func (s *Driver) DiskStalled() bool {
	d := s.committer()
	if d == nil {
		return false
	}
	d.health.mu.Lock()
	defer d.health.mu.Unlock()
	return d.health.stalled
}

// CheckDisk waits until the disk is known to work or to be stalled, at most about status.DiskStallTimeout. It probes
// an idle disk.
func (s *Driver) CheckDisk(ctx context.Context) {
	d := s.committer()
	if d == nil {
		return
	}
	d.health.mu.Lock()
	verdict := d.check()
	d.health.mu.Unlock()
	if verdict != nil {
		select {
		case <-verdict:
		case <-s.Ended():
		case <-ctx.Done():
		}
	}
}
