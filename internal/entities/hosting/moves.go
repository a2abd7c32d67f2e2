package hosting

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// rebalance moves entities to the hosts that join, until ctx is canceled.
func (t *tenure) rebalance(ctx context.Context) {
	h := t.host
	for {
		select {
		case <-h.placed:
		case <-ctx.Done():
			return
		}
		stays := func(s *slot) bool { return !s.isMisplaced() || s.isLeaving() }
		moveAll(ctx, slices.DeleteFunc(t.snapshot(), stays), func(s *slot) { h.restart(ctx, s.id, nil) })
	}
}

// isMisplaced takes the mutex for belongsElsewhere.
func (s *slot) isMisplaced() bool {
	h := s.tenure.host
	h.mu.Lock()
	defer h.unlock()
	return s.belongsElsewhere()
}

// belongsElsewhere reports whether the entity belongs on another serving host.
func (s *slot) belongsElsewhere() bool {
	h := s.tenure.host
	to := h.members.Load().place(s.id, s.meta().Version)
	return to != h.self && to != etf.Pid{}
}

// slowMoveTime is how long a move counts against the limit on concurrent moves. A longer one waits
// for its instance, and must not keep the other entities from moving.
const slowMoveTime = time.Second

// moveAll moves a bounded number of entities at a time, and returns when all moves have begun.
// Until ctx is canceled, it calls restart for each entity that has left, and is wanted or has an
// alarm soon.
func moveAll(ctx context.Context, slots []*slot, restart func(*slot)) {
	inFlight := make(chan struct{}, maxConcurrent)
	for _, s := range slots {
		select {
		case inFlight <- struct{}{}:
		case <-ctx.Done():
			return
		}
		s.report(lifecycle.Misplaced)
		go func() {
			free := sync.OnceFunc(func() { <-inFlight })
			defer free()
			defer time.AfterFunc(slowMoveTime, free).Stop()
			select {
			case <-s.removed:
				if s.machine.IsWanted() || s.tenure.host.isSoon(s.meta().Alarm) {
					restart(s)
				}
			case <-ctx.Done():
			}
		}()
	}
}

// restart starts an entity where it belongs, and reports whether a host has taken it. That host
// repeats a failed start.
func (h *Host) restart(ctx context.Context, id string, scanned *paxos.Entry) bool {
	o := h.route(ctx, Request{Op: Start, ID: id, scanned: scanned, ignoresPid: true}, time.Now().Add(DefaultTimeout))
	return o.verdict == succeeded || o.verdict == startFailed || o.verdict == full || o.verdict == ignored
}
