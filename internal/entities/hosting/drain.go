package hosting

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// drainPhase determines what a moving instance may still finish. In each phase it finishes its
// callback, and accepts casts until then, because that callback may depend on them.
type drainPhase uint8

const (
	// serving: it serves until it has no cast and no unanswered call, as after a join.
	serving drainPhase = iota
	// closing, after a third of the shutdown time: it begins no call, so that overlapping calls
	// come to an end, and hands its casts over if there is another host.
	closing
	// hurrying, after three quarters: it waits for neither, because its chance to save matters
	// more.
	hurrying
)

// announceWait is how long the moves of a drain wait for its announcement.
const announceWait = 2 * time.Second

// drain moves all entities to other hosts, within the shutdown time.
func (t *tenure) drain() {
	h := t.host
	ctx, cancel := context.WithTimeout(t.held, h.Shutdown)
	defer cancel()
	orderly, cancelOrderly := context.WithTimeout(ctx, h.Shutdown-h.Shutdown/4)
	defer cancelOrderly()
	defer time.AfterFunc(h.Shutdown/3, func() { t.enterPhase(closing) }).Stop()
	announcing, onAnnounced := context.WithTimeout(orderly, announceWait)
	go func() {
		defer onAnnounced()
		t.announceDrain(ctx)
	}()
	<-announcing.Done()

	// A slow start on another host must not delay the drain. The pass after the unlock starts what
	// this omits.
	var restarts errgroup.Group
	restarts.SetLimit(4 * maxConcurrent)
	moveAll(orderly, t.snapshot(), func(s *slot) {
		if s.isMisplaced() {
			restarts.TryGo(func() error {
				h.restart(ctx, s.id, nil)
				return nil
			})
		}
	})
	t.awaitEmpty(orderly)

	t.enterPhase(hurrying)
	t.awaitEmpty(ctx)
	if !t.isOver() {
		t.abandon()
	}
	t.logLostCasts()
}

// announceDrain sets the host key to draining, so that other hosts take the entities. It retries
// while the store is overloaded, until ctx is done.
func (t *tenure) announceDrain(ctx context.Context) {
	err := t.set(ctx, entitykey.Draining)
	for errors.Is(err, status.ErrBusy) && sleep.Jittered(ctx, pollInterval) {
		err = t.set(ctx, entitykey.Draining)
	}
	isFinished := errors.Is(ctx.Err(), context.Canceled)
	if err != nil && !isFinished && !t.isOver() {
		t.host.log().Warn("cannot announce the drain; requests wait until it is over", "err", err)
	}
}

// enterPhase applies a phase to the moves that have begun. The last phase begins all others.
func (t *tenure) enterPhase(phase drainPhase) {
	h := t.host
	h.mu.Lock()
	defer h.unlock()
	if phase < t.phase { // a late timer
		return
	}
	t.phase, t.isCountingLosses = phase, phase == hurrying
	for _, s := range t.slots {
		if phase == hurrying || s.machine.IsLeaving() {
			s.step(lifecycle.Misplaced)
		}
		if phase == hurrying && s.instance != nil {
			s.instance.hurry()
		}
	}
}

// awaitEmpty waits until the current entities have left the host, or ctx is done.
func (t *tenure) awaitEmpty(ctx context.Context) {
	for _, s := range t.snapshot() {
		select {
		case <-s.removed:
		case <-ctx.Done():
		}
	}
}

// maxLoggedIDs limits the ids in a log line.
const maxLoggedIDs = 10

// abandon kills the instances that have not stopped within the drain, and logs them.
func (t *tenure) abandon() {
	h := t.host
	h.mu.Lock()
	defer h.unlock()
	t.kill()
	var ids []string
	for id, s := range t.slots {
		if s.instance != nil {
			ids = append(ids, id)
			s.instance.end(lifecycle.Crashed, "kill")
		}
	}
	if len(ids) > 0 {
		h.log().Warn("the drain timed out, so instances are killed and lose their unsaved state", "abandoned", len(ids),
			"ids", ids[:min(len(ids), maxLoggedIDs)], "shutdown", h.Shutdown, "hint", "raise Kind.Shutdown, or shorten Terminate")
	}
}

// logLostCasts logs the number of acknowledged casts for which the drain had no time.
func (t *tenure) logLostCasts() {
	h := t.host
	h.mu.Lock()
	defer h.unlock()
	for _, s := range t.slots {
		s.dropCasts()
	}
	t.isCountingLosses = false
	if t.lostCasts > 0 {
		h.log().Warn("the drain ran out of time, so acknowledged casts are lost", "casts", t.lostCasts,
			"shutdown", h.Shutdown, "hint", "raise Kind.Shutdown")
	}
}
