// Package cluster implements the gen_server PaxosKV.Cluster, which represents a node in its
// cluster. Each node has one. A subscriber of the quorum stays subscribed when the server restarts.
//
// docs/reference/requests.md describes its requests.
package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const (
	// tickEvery is the interval of the member's timers, and sweepEvery that of the scan for
	// erasable entries whose notification was lost. An idle node ticks only with the sweeps,
	// because waking the program costs more than most periodic work.
	tickEvery  = 100 * time.Millisecond
	sweepEvery = ergoext.TickInterval
	// MailboxSize is the size of the service's mailbox.
	MailboxSize = 8192
)

type (
	tick  struct{}
	sweep struct{}
)

// Messages that goroutines post to the inbox.
type (
	// resizeFinished reports that the resize of the caller with this monitor has been answered.
	resizeFinished struct{ monitor etf.Ref }
	// startFinished reports that the first of the pending bucket starts has been answered.
	startFinished struct{}
)

// Service is the gen_server behaviour. Its arguments are driver.Options and, if requests may start
// buckets, the constructor of a bucket's supervisor.
type Service struct{ ergoext.Server }

// state is the state of the actor. Only its callbacks access it.
type state struct {
	process *gen.ServerProcess
	store   *bucket.Store
	inbox   *ergoext.Inbox[any]
	// ticks are paused while the node is idle.
	ticks, sweeps *ergoext.Ticker
	resting       bool

	subscribers        *bucket.QuorumSubscribers
	subscriberMonitors map[etf.Pid]etf.Ref
	// stopMonitors has the monitor of each process that has sent notify_stop.
	stopMonitors map[etf.Pid]etf.Ref
	// resizes cancels each running resize, by the monitor of its caller.
	resizes map[etf.Ref]context.CancelCauseFunc
	// newBucket returns the supervisor of a bucket; nil if requests may not start buckets.
	newBucket func(name string) gen.SupervisorBehavior
	// starts are the pending start_bucket requests. Only the first is running, so that no bucket is
	// started twice.
	starts []bucketStart
}

// New returns the behaviour of the actor. A restart loses nothing: the node's
// identity, seat, records and subscribers are in the store.
func New() gen.ServerBehavior { return &Service{} }

// Init attaches the service to its node's store. If the node has a service already, it
// returns status.ErrAlreadyStarted.
func (s *Service) Init(p *gen.ServerProcess, args ...etf.Term) error {
	var o driver.Options
	var newBucket func(name string) gen.SupervisorBehavior
	ok := len(args) == 1 || len(args) == 2
	if ok {
		o, ok = args[0].(driver.Options)
	}
	if ok && len(args) == 2 {
		newBucket, ok = args[1].(func(name string) gen.SupervisorBehavior)
	}
	if !ok {
		return fmt.Errorf("the cluster service takes driver.Options, got %v", args)
	}
	h, err := bucket.OfProcess(p)
	if err != nil {
		return err
	}
	inbox := ergoext.NewInbox[any](p)
	st := &state{process: p, store: h, inbox: inbox, newBucket: newBucket, resizes: make(map[etf.Ref]context.CancelCauseFunc),
		subscribers: h.QuorumSubscribers(), subscriberMonitors: make(map[etf.Pid]etf.Ref),
		stopMonitors: make(map[etf.Pid]etf.Ref)}
	p.State = st
	if err := h.Driver.Attach(p, o, st.subscribers.Refresh); err != nil {
		inbox.Close()
		return fmt.Errorf("cluster service of node %s: %w", h.Name(), err)
	}
	h.MarkLoaded()
	st.adoptSubscribers()
	if err := p.MonitorEvent(node.EventNetwork); err != nil {
		return err
	}
	st.ticks, st.sweeps = ergoext.NewTicker(p, tickEvery, tick{}), ergoext.NewTicker(p, sweepEvery, sweep{})
	return nil
}

// Terminate stops the ticks and detaches the service from the store.
func (s *Service) Terminate(p *gen.ServerProcess, reason string) {
	st, ok := p.State.(*state)
	if !ok {
		return
	}
	st.inbox.Close()
	st.store.Driver.Detach(p)
	if st.ticks != nil { // Init did not fail before
		st.ticks.Stop()
		st.sweeps.Stop()
	}
}

// rest pauses the ticks, or starts them again.
func (st *state) rest(yes bool) {
	switch {
	case yes == st.resting:
		return
	case yes:
		st.ticks.Pause()
	default:
		st.ticks.Resume()
	}
	st.resting = yes
}

func (st *state) tick() {
	st.store.Driver.Tick()
	st.rest(st.store.Driver.Idle())
}

// onNodeUp handles a new connection. Network events can be reordered and carry no creation, so the
// store compares all connections instead of relying on the event. It then greets the node and
// monitors its processes again. Every tick repeats the comparison, which repairs a lost event.
func (st *state) onNodeUp() {
	st.store.Driver.Network()
	st.rest(false) // the node may be given a seat
}

// onNodeDown handles a closed connection. The store compares all connections, as in onNodeUp, and
// marks the ties to the node and to its processes as suspect, which leads to the erasure of their
// keys.
func (st *state) onNodeDown() {
	st.store.Driver.Network()
	st.rest(false) // the node may have to be replaced
}

// drainInbox handles the messages from goroutines. Every callback calls it, because a full mailbox
// drops the wakeup.
func (st *state) drainInbox() {
	for _, message := range st.inbox.Drain() {
		switch m := message.(type) {
		case resizeFinished:
			if st.cancelResize(m.monitor) {
				st.process.DemonitorProcess(m.monitor)
			}
		case startFinished:
			st.starts = st.starts[1:]
			st.startNextBucket()
		}
	}
}

// HandleInfo handles frames, ticks, node-up and node-down events, and the exits of subscribers and
// of resize callers.
func (s *Service) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.drainInbox()
	switch m := message.(type) {
	case []byte:
		st.store.Driver.Receive(m)
		st.rest(false)
	case tick:
		st.tick()
	case sweep:
		st.store.Sweep()
		if st.resting {
			st.tick()
		}
	case node.MessageEventNetwork:
		if m.Online {
			st.onNodeUp()
		} else {
			st.onNodeDown()
		}
	case gen.MessageDown:
		st.onSubscriberDown(m.Pid, m.Ref)
		st.cancelResize(m.Ref)
	}
	return gen.ServerStatusOK
}

// HandleCast handles subscribe, unsubscribe and notify_stop, and ignores other messages.
func (s *Service) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.drainInbox()
	switch r, _ := request.ParseCluster(message); r := r.(type) {
	case request.Subscribe:
		st.subscribe(r.PID)
	case request.Unsubscribe:
		st.unsubscribe(r.PID)
	case request.NotifyStop:
		st.notifyStop(r.PID)
	}
	return gen.ServerStatusOK
}

// HandleCall serves the requests of the cluster service.
func (s *Service) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	st := p.State.(*state)
	return request.Serve(st.store, p, from, message, st.serve)
}

func (st *state) serve(caller request.Caller, message etf.Term) (etf.Term, gen.ServerStatus) {
	st.drainInbox()
	r, err := request.ParseCluster(message)
	var reply etf.Term = etf.Atom("ok")
	switch r := r.(type) {
	case request.ClusterSize:
		reply = st.view(func(m machine.View) etf.Term { return m.Size() })
	case request.Nodes:
		reply = st.view(func(m machine.View) etf.Term { return nodes(m) })
	case request.NodesAndClusterSize:
		reply = st.view(func(m machine.View) etf.Term { return etf.Tuple{nodes(m), m.Size()} })
	case request.ClusterInfo:
		reply = request.OK(st.store.ClusterInfo())
	case request.Quorum:
		reply = st.view(func(m machine.View) etf.Term { return m.Quorum() && st.store.Gate.Err() == nil })
	case request.StopStatus:
		reply = r.Reply(st.store.StopState.Phase(), st.store.Driver.HoldersDependOn(r.Nodes))
	case request.NotifyStop:
		st.notifyStop(r.PID)
	case request.StoreStopped:
		st.store.Driver.OnStoreStopped(string(caller.PID().Node))
		st.rest(false) // the node may have to be replaced
	case request.Ping:
		reply = etf.Atom("pong")
	case request.Capabilities:
		reply = request.OK(driver.Capabilities())
	case request.CapabilitiesOf:
		reply = st.view(func(m machine.View) etf.Term { return capabilitiesOf(m, r.Node) })
	case request.Report:
		reply = report.Of(st.store)
	case request.Clock:
		reply = st.store.Driver.Clocks.Reading()
	case request.Scrub:
		reply = request.Result(st.store.Driver.Scrub())
	case request.Changes:
		reply = report.ChangesSince(st.store, r.After)
	case request.Subscribe:
		st.subscribe(r.PID)
	case request.Unsubscribe:
		st.unsubscribe(r.PID)
	case request.StartBucket:
		st.startBucket(caller, r)
		return nil, gen.ServerStatusIgnore
	case request.Connect:
		go connect(st.store, caller, r)
		return nil, gen.ServerStatusIgnore
	case request.Resize:
		return caller.Admit(func(admitted request.Caller) (etf.Term, gen.ServerStatus) {
			st.resize(admitted, r)
			return nil, gen.ServerStatusIgnore
		})
	default: // ParseCluster failed
		reply = request.Error(err)
	}
	return reply, gen.ServerStatusOK
}

// capabilitiesOf returns the reply to {capabilities, Member}.
func capabilitiesOf(m machine.View, node string) etf.Term {
	names, known := m.LastCapabilities(node)
	if !known {
		return request.Error(status.ErrNotFound)
	}
	return request.OK(driver.CapabilityAtoms(names))
}

// SystemState implements ergoext.Inspectable.
func (st *state) SystemState() etf.Map {
	info := st.store.ClusterInfo()
	return etf.Map{etf.Atom("size"): info.Size, etf.Atom("quorum"): info.Quorum, etf.Atom("nodes"): atoms(info.Nodes),
		etf.Atom("members"): atoms(info.Members), etf.Atom("subscribers"): len(st.subscriberMonitors)}
}

// view returns the reply that read computes from this node's view of the cluster, or nil if the
// store has stopped.
func (st *state) view(read func(m machine.View) etf.Term) (reply etf.Term) {
	st.store.Driver.View(func(m machine.View) { reply = read(m) })
	return reply
}

// nodes returns the sorted names of the connected nodes of the store, including this one.
func nodes(m machine.View) etf.List {
	return atoms(slices.Sorted(slices.Values(paxos.Names(m.Nodes()))))
}

func atoms(names []string) etf.List {
	all := etf.List{}
	for _, name := range names {
		all = append(all, etf.Atom(name))
	}
	return all
}
