package cluster

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/store"
)

// state is the state of the service. Several goroutines notice changes of the quorum and
// notify the subscribers; the lock keeps the order.
type state struct {
	store *store.Store
	// ticks are paused while the node has nothing to do.
	ticks, sweeps *ergoext.Ticker
	resting       bool
	// bucket makes the supervisor of a bucket; nil if requests may start none. starting is held
	// while one is started, so that none is started twice.
	bucket   func(name string) gen.SupervisorBehavior
	starting sync.Mutex

	mu          sync.Mutex
	quorum      bool
	subscribers map[etf.Pid]etf.Ref                 // with the monitor
	resizes     map[etf.Ref]context.CancelCauseFunc // by the monitor of the caller
}

// event notifies subscribers of a change of the quorum. It ignores its argument, which
// may be out of date: events come from several goroutines.
func (st *state) event() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.news()
}

// news notifies all subscribers if the quorum has changed since they were last notified.
func (st *state) news() {
	q := st.store.Quorum()
	if q == st.quorum {
		return
	}
	st.quorum = q
	for pid := range st.subscribers {
		st.tell(pid)
	}
}

func (st *state) tell(pid etf.Pid) {
	what := etf.Atom("quorum_lost")
	if st.quorum {
		what = "quorum_reached"
	}
	st.store.Send(string(pid.Node), pid, what)
}

func (st *state) subscribe(p *gen.ServerProcess, pid etf.Pid) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.news()
	if _, known := st.subscribers[pid]; !known {
		st.subscribers[pid] = p.MonitorProcess(pid)
	}
	st.tell(pid)
}

func (st *state) unsubscribe(p *gen.ServerProcess, pid etf.Pid) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if ref, known := st.subscribers[pid]; known {
		p.DemonitorProcess(ref)
		delete(st.subscribers, pid)
	}
}

// forget removes a subscriber that has ended.
func (st *state) forget(pid etf.Pid) {
	st.mu.Lock()
	defer st.mu.Unlock()
	delete(st.subscribers, pid)
}
