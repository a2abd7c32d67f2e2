// Package monitor implements the gen_server PaxosKV.Monitor, of which each node has one. It
// monitors the processes that keys are tied to, once each, and reports their exits to the store.
// The process of a Session is not monitored: it reports its own exit.
//
// A remote process may be on a node that does not run the store, so its liveness is queried with a
// monitor, which fires immediately if the process does not exist. Puts use that to check their
// ties, and the sweep to recover lost DOWN messages.
package monitor

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// MailboxSize is the largest mailbox that ergo allows. A DOWN message that does not fit is
// recovered by a later sweep.
const MailboxSize = 65535

const sweepEvery = 2 * ergoext.TickInterval

// maxExitBatch is the number of exits at which a batch is reported to the store.
const maxExitBatch = 1000

// Watcher is the behaviour of the actor. It is started without arguments.
type Watcher struct{ ergoext.Server }

// New returns the behaviour of the actor. A restart loses nothing: the store gives the
// new process all its ties again.
func New() gen.ServerBehavior { return &Watcher{} }

// sweep is the message of the sweep ticker.
type sweep struct{}

// state is the state of the actor.
type state struct {
	store    *bucket.Store
	p        *gen.ServerProcess
	monitors monitors
	pids     map[etf.Pid]*watchedPID
	// pidRound is the remote processes that remain to be rechecked in this round of sweeps.
	pidRound    []etf.Pid
	inbox       *ergoext.Inbox[storeRequest]
	aliveChecks []checkAlive
	exits       []paxos.Tie // exits that have not been reported to the store yet
	polls       polls
	bursts      bursts
	sweeps      *ergoext.Ticker // of the sweeps
}

func newState(h *bucket.Store, p *gen.ServerProcess, core monitorRouter) *state {
	return &state{store: h, p: p, inbox: ergoext.NewInbox[storeRequest](p), pids: make(map[etf.Pid]*watchedPID),
		monitors: monitors{core: core, self: p.Self(), onDown: make(map[uint64]func(string))},
		bursts:   bursts{scores: make(map[etf.Atom]int)},
		polls:    polls{open: make(map[uint64]peerQuery)}}
}

// Init registers the monitor with the store, which then sends it all ties of the node.
func (w *Watcher) Init(p *gen.ServerProcess, args ...etf.Term) error {
	h, err := bucket.OfProcess(p)
	if err != nil {
		return err
	}
	core, ok := p.Process.(monitorRouter)
	if !ok {
		return errors.New("this release of ergo has no monitors with references of one's own")
	}
	s := newState(h, p, core)
	if h.Driver.Peers().Transport().Features().Blocks {
		s.monitors.queueRequests(p, h.Driver.Peers())
	}
	p.State = s
	h.Driver.SetMonitor(client{s.inbox, &s.bursts})
	s.sweeps = ergoext.NewTicker(p, sweepEvery, sweep{})
	return nil
}

// Terminate stops the sweeps.
func (w *Watcher) Terminate(p *gen.ServerProcess, reason string) {
	if s, ok := p.State.(*state); ok {
		s.store.Driver.SetMonitor(nil)
		s.sweeps.Stop()
		s.inbox.Close()
	}
}

// HandleInfo handles inbox wakeups, sweeps, DOWN messages and messages from the monitors of other
// nodes.
func (w *Watcher) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	s := p.State.(*state)
	switch m := message.(type) {
	case ergoext.Wake:
		s.drainInbox()
	case sweep:
		s.drainInbox()
		s.sweep()
		s.store.Driver.Stats.Sweeps.Add(1)
	case gen.MessageDown:
		s.monitors.down(m)
		if len(s.exits) >= maxExitBatch {
			s.reportExits()
		}
	case etf.Tuple:
		s.onPeerMessage(m)
	case term.Raw:
		if v, err := request.Opened(m); err == nil {
			if t, ok := v.(etf.Tuple); ok {
				s.onPeerMessage(t)
			}
		}
	}
	s.store.Driver.Stats.Watched.Store(uint64(len(s.pids)))
	s.store.Driver.Stats.Monitors.Store(uint64(len(s.monitors.onDown)))
	return gen.ServerStatusOK
}

// SystemState implements ergoext.Inspectable.
func (s *state) SystemState() etf.Map { return etf.Map{etf.Atom("processes"): len(s.pids)} }

// Rest implements ergoext.IdleHandler. It reports the batch of process exits to the store.
func (w *Watcher) Rest(p *gen.ServerProcess) { p.State.(*state).reportExits() }

// HandleCall replies {error, bad_request}: the monitor serves no calls.
func (w *Watcher) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Tuple{etf.Atom("error"), etf.Atom("bad_request")}, gen.ServerStatusOK
}
