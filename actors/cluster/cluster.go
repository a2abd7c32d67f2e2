// Package cluster is the gen_server that represents a node in its cluster, under
// the name PaxosKV.Cluster. There is one on each node. It accepts
//
//	cluster_size              -> Size
//	nodes                     -> [Node]
//	nodes_and_cluster_size    -> {[Node], Size}
//	cluster_info              -> {ok, Map}, with the keys size, nodes, members, seats, quorum and disk_stalled
//	quorum                    -> true | false
//	ping                      -> pong
//	capabilities              -> {ok, [Atom]}
//	report                    -> the node's status (status.Report), as a map
//	clock                     -> the same, with nothing but the node's name and clock
//	{changes, After}          -> the keys that changed lately, without the first After, as a map
//	{resize_cluster, Size}    -> ok | {error, Reason}
//	{resize_cluster, Size, Opts}
//	{start_bucket, Name}      -> ok | {error, Reason}
//	{connect, Node}           -> ok | {error, no_connection}
//	{subscribe, Pid}          -> ok
//	{unsubscribe, Pid}        -> ok
//
// Opts are {timeout, Ms}, {no_quorum, return} to get {error, no_quorum} at once, and why to get
// {error, {Reason, Text}}. A resize ends with its caller. After an error the size stays, unless
// the reason is indeterminate.
//
// capabilities lists the extensions that this node supports. Nodes of c78995d and 9fe3901 have none,
// and reply {error, {bad_request, Text}}.
//
// start_bucket starts a bucket on this node, until that ends; connect has this node make one
// attempt to connect to another.
//
// A subscriber gets the atoms quorum_reached and quorum_lost as plain messages, and
// the current one at once. It is monitored, and removed when it ends.
package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/report"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// tickEvery is the pace of the member's work, sweepEvery that of the search for lost
	// ties that went unnoticed. While a node has nothing to do it ticks only with the
	// sweeps, because each message wakes the program.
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
	// quorumChanged reports a change of the network or the quorum. lost reports that there was no quorum afterwards.
	quorumChanged struct{ lost bool }
	// resizeFinished reports that the resize of the caller with this monitor has been answered.
	resizeFinished struct{ monitor etf.Ref }
	// startFinished reports that the first of the pending bucket starts has been answered.
	startFinished struct{}
)

// Service is the gen_server behaviour. Its arguments are driver.Options and, if requests may start buckets, the
// constructor of a bucket's supervisor.
type Service struct{ ergoext.Server }

// state is the state of the actor. Only its callbacks access it.
type state struct {
	process *gen.ServerProcess
	store   *bucket.Store
	inbox   *ergoext.Inbox[any]
	// ticks are paused while the node is idle.
	ticks, sweeps *ergoext.Ticker
	resting       bool

	subscribers subscribers
	// resizes cancels each running resize, by the monitor of its caller.
	resizes map[etf.Ref]context.CancelCauseFunc
	// newBucket returns the supervisor of a bucket; nil if requests may not start buckets.
	newBucket func(name string) gen.SupervisorBehavior
	// starts are the pending start_bucket requests. Only the first is running, so that no bucket is started twice.
	starts []bucketStart
}

// New returns the behaviour of the actor. A restart loses only its subscribers: the node's
// identity, seat and records are in the store.
func New() gen.ServerBehavior { return &Service{} }

// Init attaches the service to its node's store. If the node has a service already, it
// returns store.ErrAlreadyStarted.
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
		subscribers: subscribers{store: h, monitors: make(map[etf.Pid]etf.Ref)}}
	p.State = st
	if err := h.Attach(p, o, func() { inbox.Post(quorumChanged{lost: !h.Quorum()}) }); err != nil {
		inbox.Close()
		return fmt.Errorf("cluster service of node %s: %w", h.Name(), err)
	}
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
	st.store.Detach(p)
	if len(st.subscribers.monitors) > 0 {
		go st.subscribers.notifyAfterExit()
	}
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
	st.store.Tick()
	st.rest(st.store.Idle())
}

// onNodeUp handles a new connection. Network events can be reordered and carry no creation, so the store compares all
// connections instead of relying on the event. It then greets the node and monitors its processes again. Every tick
// repeats the comparison, which repairs a lost event.
func (st *state) onNodeUp() {
	st.store.Network()
	st.rest(false) // the node may be given a seat
}

// onNodeDown handles a closed connection. The store compares all connections, as in onNodeUp, and marks the ties to the
// node and to its processes as suspect, which leads to the erasure of their keys.
func (st *state) onNodeDown() {
	st.store.Network()
	st.rest(false) // the node may have to be replaced
}

// drainInbox handles the messages from goroutines. Every callback calls it, because a full mailbox drops the wakeup.
func (st *state) drainInbox() {
	for _, message := range st.inbox.Drain() {
		switch m := message.(type) {
		case quorumChanged:
			if m.lost { // even if the quorum is back by now
				st.subscribers.setQuorum(false)
			}
			st.subscribers.refresh()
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

// HandleInfo handles frames, ticks, node-up and node-down events, and the exits of subscribers and of resize callers.
func (s *Service) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.drainInbox()
	switch m := message.(type) {
	case []byte:
		st.store.Receive(m)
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
		delete(st.subscribers.monitors, m.Pid)
		st.cancelResize(m.Ref)
	}
	return gen.ServerStatusOK
}

// HandleCast handles {subscribe, Pid} and {unsubscribe, Pid}, and ignores other messages.
func (s *Service) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.drainInbox()
	switch r, _ := request.ParseCluster(message); r := r.(type) {
	case request.Subscribe:
		st.subscribe(r.PID)
	case request.Unsubscribe:
		st.subscribers.remove(p, r.PID)
	}
	return gen.ServerStatusOK
}

func (st *state) subscribe(pid etf.Pid) {
	st.store.OnPeerMessage(string(pid.Node))
	st.drainInbox() // changes from before the subscription are not for this subscriber
	st.subscribers.add(st.process, pid)
}

// HandleCall serves the requests in the package documentation.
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
		reply = st.view(func(m machine.View) etf.Term { return m.Quorum() })
	case request.Ping:
		reply = etf.Atom("pong")
	case request.Capabilities:
		reply = request.OK(driver.Capabilities())
	case request.Report:
		reply = report.Of(st.store)
	case request.Clock:
		reply = status.Report{Node: st.store.Name(), Now: time.Now().UnixMicro()}
	case request.Changes:
		reply = report.ChangesSince(st.store, r.After)
	case request.Subscribe:
		st.subscribe(r.PID)
	case request.Unsubscribe:
		st.subscribers.remove(st.process, r.PID)
	case request.StartBucket:
		st.startBucket(caller, r)
		return nil, gen.ServerStatusIgnore
	case request.Connect:
		go connect(st.store, caller, r)
		return nil, gen.ServerStatusIgnore
	case request.Resize:
		st.resize(caller, r)
		return nil, gen.ServerStatusIgnore
	default: // ParseCluster failed
		reply = request.Error(err)
	}
	return reply, gen.ServerStatusOK
}

// view returns the reply that read computes from this node's view of the cluster, or nil if the store has stopped.
func (st *state) view(read func(m machine.View) etf.Term) (reply etf.Term) {
	st.store.View(func(m machine.View) { reply = read(m) })
	return reply
}

// nodes returns the sorted names of the connected nodes of the store, including this one.
func nodes(m machine.View) etf.List {
	all := etf.List{}
	for _, name := range slices.Sorted(slices.Values(paxos.Names(m.Nodes()))) {
		all = append(all, etf.Atom(name))
	}
	return all
}
