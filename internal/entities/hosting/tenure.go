package hosting

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

const (
	// lossTimeout is how long an instance has to exit once the host key may be lost. A partitioned
	// node detects the loss 0.7 s before another node may take over: see
	// docs/reference/timeouts.md#failure-timing.
	lossTimeout = 500 * time.Millisecond
	// maxConcurrent limits a host's claims and releases, its moves, and each task on the index. The
	// store's queues thus stay short, so its liveness checks are not delayed.
	maxConcurrent = 128
)

// owner identifies a tenure.
type owner = entitykey.Owner

// tenure is the time for which a host holds its key.
type tenure struct {
	host *Host
	*hostKey
	records  *fenced.Records
	messages messages.Store
	owner    owner
	began    time.Time
	// running is the parent of the instances' contexts, so kill kills them all, and ends their
	// store operations.
	running  context.Context
	kill     context.CancelFunc
	stranded strandedReport

	slots map[string]*slot
	// feeder is set once a repeatable host polls for messages.
	feeder *messages.Feeder
	// claiming is the number of slots whose claim is not over.
	claiming int
	phase    drainPhase
	// lostCasts counts the acknowledged casts that are dropped while isCountingLosses is set, which
	// is from the last phase of a drain until it logs their number.
	lostCasts        int
	isCountingLosses bool
}

// acquire waits for the host key, and starts a tenure.
func (h *Host) acquire(value etf.Term) (*tenure, error) {
	key, err := h.lock(value)
	if err != nil {
		return nil, err
	}
	t := &tenure{host: h, hostKey: key, owner: owner{Pid: h.self, Token: key.hold.Rev.Counter}, began: time.Now(), slots: make(map[string]*slot)}
	t.running, t.kill = context.WithCancel(h.alive)
	t.records = fenced.NewRecords(t.running, key.bucket, fenced.Tenure{Kind: h.kind, Owner: t.owner, Singleton: h.singleton,
		Remember: h.Remember, Version: h.Version, HostKey: h.keyOf, IsLive: h.isKnownLive}, maxConcurrent, boundedGo(maxConcurrent))
	t.messages = messages.Store{Bucket: key.bucket, Kind: h.kind, Backoff: alarmBackoff}
	context.AfterFunc(t.held, t.onLoss)
	h.mu.Lock()
	defer h.unlock()
	h.tenure = t
	return t, nil
}

// boundedGo returns a function that starts a goroutine, once fewer than limit others are running.
func boundedGo(limit int) func(func()) {
	running := make(chan struct{}, limit)
	return func(f func()) {
		running <- struct{}{}
		go func() {
			defer func() { <-running }()
			f()
		}()
	}
}

// isKnownLive reports whether this node's copy of the host keys has an owner.
func (h *Host) isKnownLive(o owner) bool { return h.members.Load().has(o) }

// onLoss stops the instances when the key may be lost, or is unlocked. Until they are killed they
// may reply and save, because the rev of a record protects its state.
func (t *tenure) onLoss() {
	h := t.host
	h.mu.Lock()
	defer h.unlock()
	if len(t.slots) == 0 {
		t.kill()
		return
	}
	time.AfterFunc(lossTimeout, t.kill)
	if h.active.Err() == nil && !h.store.Driver.IsStopped() {
		h.log().Warn("stopping the instances on this node, because another node may start them",
			"instances", len(t.slots), "cause", context.Cause(t.held))
	}
	for _, s := range t.slots {
		s.step(lifecycle.KeyLost)
	}
}

// close ends the tenure. The erasure of the key frees every record that still names it.
func (t *tenure) close() {
	t.kill()
	t.unlock()
}

// isOver reports whether the key may be lost or the node has stopped, either of which explains
// every other failure.
func (t *tenure) isOver() bool { return t.held.Err() != nil || t.host.store.Driver.IsStopped() }

// isAccepting reports whether the tenure may start entities.
func (t *tenure) isAccepting() bool { return t.held.Err() == nil && t.host.active.Err() == nil }

// serve moves and restarts entities until the key is lost, or the host has drained.
func (t *tenure) serve() {
	h := t.host
	accepting, stop := context.WithCancel(t.held)
	defer stop()
	defer context.AfterFunc(h.active, stop)()
	var tasks sync.WaitGroup
	tasks.Go(func() { t.rebalance(accepting) })
	tasks.Go(func() { h.keepInfo(accepting, t.bucket) })
	// The drain does not wait for the following tasks, which may be retrying in the store.
	if h.hasIndex() {
		go t.maintainIndex(accepting)
	}
	if h.Remember {
		go t.restartRemembered(accepting)
	}
	if h.alarms {
		go t.pollAlarms(accepting)
	} else {
		go t.countUnhandledAlarms(accepting)
	}
	if h.isRepeatable() {
		go t.feedMessages(accepting)
	}
	tasks.Wait()
	if t.held.Err() == nil {
		t.drain()
	}
	t.awaitEmpty(t.running) // the key may still exist, and keeps successors out until the instances are killed
}

// snapshot returns the current slots.
func (t *tenure) snapshot() []*slot {
	t.host.mu.Lock()
	defer t.host.unlock()
	return slices.Collect(maps.Values(t.slots))
}

// accept passes an attempt to its entity. It is called with mu held.
func (t *tenure) accept(a *attempt) {
	h := t.host
	s := t.slots[a.ID]
	switch {
	case a.Op == adopt:
		t.adopt(a)
	case t.held.Err() != nil, s == nil && !t.isAccepting():
		h.answer(a, outcome{verdict: unavailable})
	case s != nil && !s.admits(a), s == nil && (t.claiming >= maxHostRequests || !h.waiting.admits(&a.Request)):
		h.stats.Refusals.Add(1)
		h.answer(a, outcome{verdict: busy})
	case s != nil:
		s.enqueue(a, lifecycle.Requested)
	case h.isHomeOf(a.ID):
		t.newSlot(a.ID).enqueue(a, lifecycle.Requested)
	default:
		t.newSlot(a.ID).enqueue(a, lifecycle.Misrouted)
	}
}
