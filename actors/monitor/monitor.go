// Package monitor is the process that observes the processes that keys are tied to. There is one on
// each node, under the name PaxosKV.Monitor. It monitors each process once, however many
// keys are tied to it, and reports to the store what is gone.
//
// A remote process may be on a node that does not run the store. So every question about
// it is asked with a monitor, which is answered at once if the process does not exist.
// Puts use that to check their ties, and the sweep uses it to find lost notices.
package monitor

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// MailboxSize is the most that ergo allows. If the mailbox is full, a notice is lost
// until the next sweep.
const MailboxSize = 65535

const sweepEvery = 2 * ergoext.TickInterval

// togetherMost is how many ends are told together at most.
const togetherMost = 1000

// Watcher is the behaviour of the actor. It is started without arguments.
type Watcher struct{ ergoext.Server }

// New returns the behaviour of the actor. A restart loses nothing: the store gives the
// new process all its ties again.
func New() gen.ServerBehavior { return &Watcher{} }

// sweep is the message of the sweep ticker.
type sweep struct{}

// state is the state of the actor.
type state struct {
	store    *store.Store
	p        *gen.ServerProcess
	monitors monitors
	pids     map[etf.Pid]*watchedPID
	// pidRound is what the sweeps still have to check.
	pidRound []etf.Pid
	inbox    *ergoext.Inbox[storeRequest]
	asks     []checkAlive
	ended    []paxos.Tie // processes of which the store has not been told yet
	polls    polls
	pulse    *ergoext.Ticker // of the sweeps
}

func newState(h *store.Store, p *gen.ServerProcess, core core) *state {
	return &state{store: h, p: p, inbox: ergoext.NewInbox[storeRequest](p), pids: make(map[etf.Pid]*watchedPID),
		monitors: monitors{core: core, self: p.Self(), ends: make(map[etf.Ref]func(string))},
		polls:    polls{open: make(map[uint64]question)}}
}

// Init takes over all ties of the node.
func (w *Watcher) Init(p *gen.ServerProcess, args ...etf.Term) error {
	h, err := store.OfProcess(p)
	if err != nil {
		return err
	}
	core, ok := p.Process.(core)
	if !ok {
		return errors.New("this release of ergo has no monitors with references of one's own")
	}
	s := newState(h, p, core)
	p.State = s
	h.SetMonitor(client{s.inbox})
	s.pulse = ergoext.NewTicker(p, sweepEvery, sweep{})
	return nil
}

// Terminate stops the sweeps.
func (w *Watcher) Terminate(p *gen.ServerProcess, reason string) {
	if s, ok := p.State.(*state); ok {
		s.store.SetMonitor(nil)
		s.pulse.Stop()
		s.inbox.Close()
	}
}

// HandleInfo handles wakes, sweeps, the ends of processes and messages of other monitors.
func (w *Watcher) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	s := p.State.(*state)
	switch m := message.(type) {
	case ergoext.Wake:
		s.drainInbox()
	case sweep:
		s.drainInbox()
		s.sweep()
		s.store.Stats.Sweeps.Add(1)
	case gen.MessageDown:
		if s.monitors.down(m); len(s.ended) >= togetherMost {
			s.tell()
		}
	case etf.Tuple:
		s.peer(m)
	case term.Raw:
		if v, err := request.Opened(m); err == nil {
			if t, ok := v.(etf.Tuple); ok {
				s.peer(t)
			}
		}
	}
	s.store.Stats.Watched.Store(uint64(len(s.pids)))
	s.store.Stats.Monitors.Store(uint64(len(s.monitors.ends)))
	return gen.ServerStatusOK
}

// HandleIdle implements genserver.IdleHandler. It reports the batch of process exits to the store.
func (w *Watcher) HandleIdle(p *gen.ServerProcess) { p.State.(*state).tell() }

// HandleCall ignores the request.
func (w *Watcher) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Tuple{etf.Atom("error"), etf.Atom("bad_request")}, gen.ServerStatusOK
}
