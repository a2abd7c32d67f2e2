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

// owner identifies a mandate.
type owner = entitykey.Owner

// mandate is the time for which a host holds its key.
type mandate struct {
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

	entities map[string]*hostedEntity
	// feeder is set once a repeatable host polls for messages.
	feeder *messages.Feeder
	// claiming is the number of hosted entities whose claim is not over.
	claiming int
	phase    drainPhase
	surveyor
	// lostCasts counts the acknowledged casts that are dropped while isCountingLosses is set, which
	// is from the last phase of a drain until it logs their number.
	lostCasts        int
	isCountingLosses bool
	// storedCasts counts the casts that the drain has stored.
	storedCasts int
	// expectsCasts has the ids whose next claim looks for stored casts, even without their mark.
	expectsCasts sync.Map
}

// acquire waits for the host key, and starts a mandate.
func (h *Host) acquire(value etf.Term) (*mandate, error) {
	key, err := h.lock(value)
	if err != nil {
		return nil, err
	}
	m := &mandate{host: h, hostKey: key, owner: owner{Pid: h.self, Token: key.hold.Rev.Counter}, began: time.Now(), entities: make(map[string]*hostedEntity)}
	m.running, m.kill = context.WithCancel(h.alive)
	m.records = fenced.NewRecords(m.running, key.bucket, fenced.Mandate{Kind: h.kind, Owner: m.owner, Singleton: h.singleton,
		Remember: h.Remember, Version: h.Version, HostKey: h.keyOf, IsLive: h.isKnownLive}, maxConcurrent, boundedGo(maxConcurrent))
	m.messages = messages.Store{Bucket: key.bucket, Kind: h.kind, Backoff: alarmBackoff}
	context.AfterFunc(m.held, m.onLoss)
	h.mu.Lock()
	defer h.unlock()
	h.mandate = m
	return m, nil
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
func (m *mandate) onLoss() {
	h := m.host
	h.mu.Lock()
	defer h.unlock()
	if len(m.entities) == 0 {
		m.kill()
		return
	}
	time.AfterFunc(lossTimeout, m.kill)
	if h.active.Err() == nil && !h.store.Driver.IsStopped() {
		h.log().Warn("stopping the instances on this node, because another node may start them",
			"instances", len(m.entities), "cause", context.Cause(m.held))
	}
	for _, e := range m.entities {
		e.step(lifecycle.KeyLost)
	}
}

// close ends the mandate. The erasure of the key frees every record that still names it.
func (m *mandate) close() {
	m.kill()
	m.unlock()
}

// isOver reports whether the key may be lost or the node has stopped, either of which explains
// every other failure.
func (m *mandate) isOver() bool { return m.held.Err() != nil || m.host.store.Driver.IsStopped() }

// isAccepting reports whether the mandate may start entities.
func (m *mandate) isAccepting() bool { return m.held.Err() == nil && m.host.active.Err() == nil }

// serve moves and restarts entities until the key is lost, or the host has drained.
func (m *mandate) serve() {
	h := m.host
	accepting, stop := context.WithCancel(m.held)
	defer stop()
	defer context.AfterFunc(h.active, stop)()
	var tasks sync.WaitGroup
	tasks.Go(func() { m.rebalance(accepting) })
	tasks.Go(func() { h.keepInfo(accepting, m.bucket) })
	// The drain does not wait for the following tasks, which may be retrying in the store.
	go m.resumeStoredCasts(accepting)
	if h.hasIndex() {
		go m.maintainIndex(accepting)
	}
	if h.Remember {
		go m.restartRemembered(accepting)
	}
	if h.alarms {
		go m.pollAlarms(accepting)
	} else {
		go m.countUnhandledAlarms(accepting)
	}
	if h.isRepeatable() {
		go m.feedMessages(accepting)
	}
	tasks.Wait()
	if m.held.Err() == nil {
		m.drain()
	}
	m.awaitEmpty(m.running) // the key may still exist, and keeps successors out until the instances are killed
}

// snapshot returns the current hosted entities.
func (m *mandate) snapshot() []*hostedEntity {
	m.host.mu.Lock()
	defer m.host.unlock()
	return slices.Collect(maps.Values(m.entities))
}

// accept passes an attempt to its entity. It is called with mu held.
func (m *mandate) accept(a *attempt) {
	h := m.host
	e := m.entities[a.ID]
	switch {
	case a.Op == adopt:
		m.adopt(a)
	case m.held.Err() != nil, e == nil && !m.isAccepting():
		h.answer(a, outcome{verdict: unavailable})
	case e != nil && !e.admits(a), e == nil && (m.claiming >= maxHostRequests || !h.waiting.admits(&a.Request)):
		h.stats.Refusals.Add(1)
		h.answer(a, outcome{verdict: busy})
	case e != nil:
		e.enqueue(a, lifecycle.Requested)
	case h.isHomeOf(a.ID):
		m.newHostedEntity(a.ID).enqueue(a, lifecycle.Requested)
	default:
		m.newHostedEntity(a.ID).enqueue(a, lifecycle.Misrouted)
	}
}
