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
func (m *mandate) rebalance(ctx context.Context) {
	h := m.host
	for {
		select {
		case <-h.placed:
		case <-ctx.Done():
			return
		}
		stays := func(e *hostedEntity) bool { return !e.isMisplaced() || e.isLeaving() }
		moveAll(ctx, slices.DeleteFunc(m.snapshot(), stays), func(e *hostedEntity) { h.restart(ctx, e.id, nil) })
	}
}

// isMisplaced takes the mutex for belongsElsewhere.
func (e *hostedEntity) isMisplaced() bool {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	return e.belongsElsewhere()
}

// belongsElsewhere reports whether the entity belongs on another serving host.
func (e *hostedEntity) belongsElsewhere() bool {
	h := e.mandate.host
	to := h.members.Load().place(e.id, e.meta().Version)
	return to != h.self && to != etf.Pid{}
}

// slowMoveTime is how long a move counts against the limit on concurrent moves. A longer one waits
// for its instance, and must not keep the other entities from moving.
const slowMoveTime = time.Second

// moveAll moves a bounded number of entities at a time, and returns when all moves have begun.
// Until ctx is canceled, it calls restart for each entity that has left, and is wanted, has stored
// casts or has an alarm soon.
func moveAll(ctx context.Context, entities []*hostedEntity, restart func(*hostedEntity)) {
	inFlight := make(chan struct{}, maxConcurrent)
	for _, e := range entities {
		select {
		case inFlight <- struct{}{}:
		case <-ctx.Done():
			return
		}
		e.report(lifecycle.Misplaced)
		go func() {
			free := sync.OnceFunc(func() { <-inFlight })
			defer free()
			defer time.AfterFunc(slowMoveTime, free).Stop()
			select {
			case <-e.removed:
				if e.machine.IsWanted() || e.hasStoredCasts || e.mandate.host.isSoon(e.meta().Alarm) {
					restart(e)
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
