package store

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// reachTimeout is how long to dial a node that is not connected.
const reachTimeout = 700 * time.Millisecond

// Reach returns the creation of another node, or 0 if it is not connected. It first waits for Dial, unless ctx is done.
func (s *Store) Reach(ctx context.Context, name string, want uint32) uint32 {
	if done := s.Dial(name, want); done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return s.Creation(name)
}

// dials are the connection attempts in progress, by node name.
type dials struct {
	mu   sync.Mutex
	done map[string]chan struct{}
}

// Dial starts a connection attempt to a node, or joins the one in progress, and returns a channel that is closed when
// the attempt is over. It returns nil if no attempt is needed or possible. want is the creation that the caller
// expects, or 0 for any.
func (s *Store) Dial(name string, want uint32) <-chan struct{} {
	known := s.Creation(name)
	wire := s.peers.Transport()
	if !wire.Features().Links || known != 0 && (want == 0 || want == known) {
		return nil
	}
	if linked, _ := wire.Link(name); linked != 0 && linked == known {
		return nil
	}
	d := &s.dials
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.done[name] == nil {
		if d.done == nil {
			d.done = make(map[string]chan struct{})
		}
		d.done[name] = make(chan struct{})
		go s.dial(wire, name)
	}
	return d.done[name]
}

// dial ends what Dial began, if the attempt fails or takes too long. After a success,
// Network ends it sooner.
func (s *Store) dial(wire peers.Transport, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), reachTimeout)
	defer cancel()
	if wire.Dial(ctx, name) == nil {
		if linked, _ := wire.Link(name); linked != s.Creation(name) {
			<-ctx.Done()
		}
	}
	s.reached(name)
}

// reached wakes the callers that wait for a connection attempt to a node, if there are any.
func (s *Store) reached(name string) {
	d := &s.dials
	d.mu.Lock()
	defer d.mu.Unlock()
	if done := d.done[name]; done != nil {
		close(done)
		delete(d.done, name)
	}
}

// connectedTimeout is how long a put waits for the members' answers about the node that
// its key should be tied to. They may take reachTimeout.
const connectedTimeout = reachTimeout + 300*time.Millisecond

// Unconnected returns the number of members that are not connected to this incarnation of a node, as soon as it is
// known whether that is more than of - need. If it is, a key tied to the node would be erased immediately. A member
// that does not reply is not counted. Without a quorum, or if ctx is done first, it returns zeros: the put itself
// reports these conditions.
func (s *Store) Unconnected(ctx context.Context, node string, creation uint32) (without, need, of int) {
	var cfg *paxos.Config
	var quorum bool
	s.View(func(v machine.View) { cfg, quorum = v.Config(), v.Quorum() })
	w := s.currentMonitor()
	if w == nil || !quorum {
		return 0, 0, 0
	}
	poll := func() (any, error) { return s.pollMembers(w, cfg, node, creation), nil }
	select {
	case r := <-s.polls.DoChan(fmt.Sprint(node, "/", creation), poll):
		return r.Val.(int), cfg.Quorum(), len(cfg.Seats)
	case <-ctx.Done():
		return 0, 0, 0
	}
}

// pollMembers queries the members of cfg, and returns how many are not connected to this incarnation of a node.
func (s *Store) pollMembers(w Monitor, cfg *paxos.Config, node string, creation uint32) int {
	votes := make(chan bool, len(cfg.Seats))
	var others []string
	for _, n := range cfg.Members() {
		if n != s.Self() {
			others = append(others, n.Name)
		}
	}
	if len(others) < len(cfg.Seats) {
		votes <- s.Creation(node) == creation
	}
	w.Connected(others, node, creation, func(connected bool) { votes <- connected })
	return countNoVotes(votes, cfg.Quorum(), len(cfg.Seats), time.After(connectedTimeout))
}

// countNoVotes receives the votes of up to of members until need of them have voted yes, that has become impossible,
// or the timeout fires. It returns the number that voted no.
func countNoVotes(votes <-chan bool, need, of int, timeout <-chan time.Time) (no int) {
	for yes := 0; yes < need && of-no >= need; {
		select {
		case vote := <-votes:
			if vote {
				yes++
			} else {
				no++
			}
		case <-timeout:
			return no
		}
	}
	return no
}

// Ask calls a gen_server of a node over the existing connections, and waits for its reply
// until ctx ends. ctx must have a deadline.
func (s *Store) Ask(ctx context.Context, node, server string, request etf.Term) (ergoext.Reply, error) {
	from, ok := s.node.(ergoext.Spawner)
	if !ok {
		return ergoext.Reply{}, ergoext.ErrNoNode
	}
	return ergoext.Call(ctx, from, gen.ProcessID{Name: server, Node: node}, request)
}
