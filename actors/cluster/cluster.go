// Package cluster is the gen_server that represents a node in its cluster, under
// the name PaxosKV.Cluster. There is one on each node. It accepts
//
//	cluster_size              -> Size
//	nodes                     -> [Node]
//	nodes_and_cluster_size    -> {[Node], Size}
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

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/report"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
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

// Service is the behaviour of the cluster service. Its arguments are store.Options and, if
// requests may start buckets, the function that makes the supervisor of one.
type Service struct{ ergoext.Server }

// New returns the behaviour of the actor. A restart loses only its subscribers: the node's
// identity, seat and records are in the store.
func New() gen.ServerBehavior { return &Service{} }

// Init attaches the service to its node's store. If the node has a service already, it
// returns store.ErrAlreadyStarted.
func (s *Service) Init(p *gen.ServerProcess, args ...etf.Term) error {
	var o store.Options
	var bucket func(name string) gen.SupervisorBehavior
	ok := len(args) == 1 || len(args) == 2
	if ok {
		o, ok = args[0].(store.Options)
	}
	if ok && len(args) == 2 {
		bucket, ok = args[1].(func(name string) gen.SupervisorBehavior)
	}
	if !ok {
		return fmt.Errorf("the cluster service takes store.Options, got %v", args)
	}
	h, err := server.StoreOf(p)
	if err != nil {
		return err
	}
	st := &state{store: h, bucket: bucket, subscribers: make(map[etf.Pid]etf.Ref),
		resizes: make(map[etf.Ref]context.CancelCauseFunc)}
	p.State = st
	if err := h.Attach(p, o, st.event); err != nil {
		return fmt.Errorf("cluster service of node %s: %w", h.Name(), err)
	}
	if err := p.MonitorEvent(node.EventNetwork); err != nil {
		return err
	}
	st.ticks, st.sweeps = ergoext.NewTicker(p, tickEvery, tick{}), ergoext.NewTicker(p, sweepEvery, sweep{})
	return nil
}

// Terminate stops the ticks.
func (s *Service) Terminate(p *gen.ServerProcess, reason string) {
	st, ok := p.State.(*state)
	if !ok {
		return
	}
	st.store.Detach(p)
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

// HandleInfo handles frames, events of the network, ticks and the ends of subscribers.
func (s *Service) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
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
		st.store.Network()
		st.rest(false)
	case gen.MessageDown:
		st.forget(m.Pid)
		st.leave(m.Ref)
	}
	return gen.ServerStatusOK
}

// HandleCast handles {subscribe, Pid} and {unsubscribe, Pid}.
func (s *Service) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if name, arg, err := request.ParseCluster(message); err == nil {
		s.subscription(p, name, arg)
	}
	return gen.ServerStatusOK
}

func (s *Service) subscription(p *gen.ServerProcess, name string, arg any) {
	st := p.State.(*state)
	switch name {
	case "subscribe":
		st.store.Heard(string(arg.(etf.Pid).Node))
		st.subscribe(p, arg.(etf.Pid))
	case "unsubscribe":
		st.unsubscribe(p, arg.(etf.Pid))
	}
}

// HandleCall answers the requests above.
func (s *Service) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	st := p.State.(*state)
	st.store.Heard(string(from.Pid.Node))
	name, arg, err := request.ParseCluster(message)
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	switch name {
	case "cluster_size", "nodes", "nodes_and_cluster_size", "quorum":
		return st.view(name), gen.ServerStatusOK
	case "ping":
		return etf.Atom("pong"), gen.ServerStatusOK
	case "capabilities":
		return etf.Tuple{etf.Atom("ok"), store.Capabilities()}, gen.ServerStatusOK
	case "report":
		return st.store.Report(), gen.ServerStatusOK
	case "clock":
		return status.Report{Node: st.store.Name(), Now: time.Now().UnixMicro()}, gen.ServerStatusOK
	case "changes":
		return report.ChangesSince(st.store, uint64(arg.(int))), gen.ServerStatusOK
	case "subscribe", "unsubscribe":
		s.subscription(p, name, arg)
		return etf.Atom("ok"), gen.ServerStatusOK
	case "start_bucket":
		st.startBucket(p, from, arg.(string))
	case "connect":
		st.connect(p, from, arg.(string))
	default:
		st.resize(p, from, arg.(request.Resize))
	}
	return nil, gen.ServerStatusIgnore
}

// view is what this node knows about its cluster, for a request. No other request has the nodes
// listed: each of them reads the clocks of the members, and there may be very many.
func (st *state) view(request string) (answer etf.Term) {
	st.store.View(func(m *membership.Member) {
		switch request {
		case "cluster_size":
			answer = m.Size()
		case "nodes":
			answer = nodes(m)
		case "quorum":
			answer = m.Quorum()
		default:
			answer = etf.Tuple{nodes(m), m.Size()}
		}
	})
	return answer
}

func nodes(m *membership.Member) etf.List {
	all := etf.List{}
	for _, name := range slices.Sorted(slices.Values(paxos.Names(m.Nodes()))) {
		all = append(all, etf.Atom(name))
	}
	return all
}
