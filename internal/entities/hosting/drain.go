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
	// come to an end. It hands its casts over, unless an unanswered call may depend on them.
	closing
	// hurrying, after three quarters: it waits for neither, because its chance to save matters
	// more.
	hurrying
)

const (
	// announceWait is how long the moves of a drain wait for its announcement.
	announceWait = 2 * time.Second
	// storeWait is how long a drain waits after the shutdown time, while it stores casts.
	storeWait = 5 * time.Second
)

// drain moves all entities to other hosts, within the shutdown time. Only the storing of casts may
// take longer.
func (m *mandate) drain() {
	h := m.host
	ctx, cancel := context.WithTimeout(m.held, h.Shutdown)
	defer cancel()
	orderly, cancelOrderly := context.WithTimeout(ctx, h.Shutdown-h.Shutdown/4)
	defer cancelOrderly()
	defer time.AfterFunc(h.Shutdown/3, func() { m.enterPhase(closing) }).Stop()
	announcing, onAnnounced := context.WithTimeout(orderly, announceWait)
	go func() {
		defer onAnnounced()
		m.announceDrain(ctx)
	}()
	<-announcing.Done()

	// A slow start on another host must not delay the drain. The pass after the unlock starts what
	// this omits.
	var restarts errgroup.Group
	restarts.SetLimit(4 * maxConcurrent)
	moveAll(orderly, m.snapshot(), func(e *hostedEntity) {
		if e.isMisplaced() {
			restarts.TryGo(func() error {
				h.restart(ctx, e.id, nil)
				return nil
			})
		}
	})
	m.awaitEmpty(orderly)

	m.enterPhase(hurrying)
	m.awaitEmpty(ctx)
	if !m.isOver() {
		storing, cancelStoring := context.WithTimeout(m.held, storeWait)
		defer cancelStoring()
		awaitRemoval(storing, m.abandon())
		m.kill()
	}
	m.logLeftCasts()
}

// announceDrain sets the host key to draining, so that other hosts take the entities. It retries
// while the store is overloaded, until ctx is done.
func (m *mandate) announceDrain(ctx context.Context) {
	err := m.set(ctx, entitykey.Draining)
	for errors.Is(err, status.ErrBusy) && sleep.Jittered(ctx, pollInterval) {
		err = m.set(ctx, entitykey.Draining)
	}
	isFinished := errors.Is(ctx.Err(), context.Canceled)
	if err != nil && !isFinished && !m.isOver() {
		m.host.log().Warn("cannot announce the drain; requests wait until it is over", "err", err)
	}
}

// enterPhase applies a phase to the moves that have begun, and begins those of the instances with
// queued casts. The last phase begins all others.
func (m *mandate) enterPhase(phase drainPhase) {
	h := m.host
	h.mu.Lock()
	defer h.unlock()
	if phase < m.phase { // a late timer
		return
	}
	m.phase, m.isCountingLosses = phase, phase == hurrying
	for _, e := range m.entities {
		if phase == hurrying || e.machine.IsLeaving() || e.instance != nil && e.instance.queuedCasts > 0 {
			e.step(lifecycle.Misplaced)
		}
		if phase == hurrying && e.instance != nil {
			e.instance.hurry()
		}
	}
}

// awaitEmpty waits until the current entities have left the host, or ctx is done.
func (m *mandate) awaitEmpty(ctx context.Context) { awaitRemoval(ctx, m.snapshot()) }

func awaitRemoval(ctx context.Context, entities []*hostedEntity) {
	for _, e := range entities {
		select {
		case <-e.removed:
		case <-ctx.Done():
		}
	}
}

// maxLoggedIDs limits the ids in a log line.
const maxLoggedIDs = 10

// abandon kills the instances that have not stopped within the drain, and logs them. It returns
// the entities that may still have casts to store.
func (m *mandate) abandon() (withCasts []*hostedEntity) {
	h := m.host
	h.mu.Lock()
	defer h.unlock()
	var ids []string
	for id, e := range m.entities {
		if e.instance != nil {
			ids = append(ids, id)
			e.instance.end(lifecycle.Crashed, "kill")
		}
		if len(e.left) > 0 || e.casts.len() > 0 || e.hasStoredCasts || e.machine.State() == lifecycle.Claiming {
			withCasts = append(withCasts, e)
		}
	}
	if len(ids) > 0 {
		h.log().Warn("the drain timed out, so instances are killed and lose their unsaved state", "abandoned", len(ids),
			"ids", ids[:min(len(ids), maxLoggedIDs)], "shutdown", h.Shutdown, "hint", "raise Kind.Shutdown, or shorten Terminate")
	}
	return withCasts
}

// logLeftCasts logs the numbers of acknowledged casts for which the drain had no time.
func (m *mandate) logLeftCasts() {
	h := m.host
	h.mu.Lock()
	defer h.unlock()
	for _, e := range m.entities {
		e.dropCasts()
	}
	m.isCountingLosses = false
	if m.storedCasts > 0 {
		h.log().Info("acknowledged casts are stored for the next host", "casts", m.storedCasts)
	}
	if m.lostCasts > 0 {
		h.log().Warn("the drain cannot store acknowledged casts, so those casts are lost", "casts", m.lostCasts,
			"hint", "check that the cluster has a quorum, and is neither full nor overloaded")
	}
}
