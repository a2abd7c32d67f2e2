package machine

import (
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// A read that finds a damaged value continues on the other nodes: first on the members, and then on
// the spares. Its inputs stay parked meanwhile. If no node has the value, they get a lost entry.

const (
	// maxAskedSpares is the number of spares that a fetch asks at a time. Each may send the value.
	maxAskedSpares = 8
	// maxFetchResends is how often a fetch resends its request to a connected node.
	maxFetchResends = 3
)

// valueFetch is the request for one damaged value.
type valueFetch struct {
	acceptor.Missing
	// reads wait for the value.
	reads []*valueRead
	// asked has the nodes whose replies are due, and unasked the spares that follow them.
	asked, unasked []string
	// deadline is the monotonic time of the next resend. The timeout doubles with each.
	deadline int64
	resends  int
}

// valueFetches are the running fetches. The limits of the reads bound their number.
type valueFetches struct {
	byRef map[paxos.ValueRef]*valueFetch
	// all is in the order of the starts. It also has ended fetches, until checkFetches runs.
	all []*valueFetch
	// cached is the argument of FollowReadCaches.
	cached func(paxos.Key) *paxos.Entry
}

// FollowReadCaches sets the function that looks up a permanent entry in the node's read caches.
// Repairs take values from them too.
func (n *Node) FollowReadCaches(cached func(paxos.Key) *paxos.Entry) { n.fetches.cached = cached }

// due returns the monotonic time at which checkFetches has work.
func (s *valueFetches) due() int64 {
	at := int64(math.MaxInt64)
	for _, f := range s.all {
		at = min(at, f.deadline)
	}
	return at
}

func (s *valueFetches) isRunning(f *valueFetch) bool { return s.byRef[f.Ref()] == f }

// fetchValues obtains the damaged values of a read, and then ends it.
func (n *Node) fetchValues(r *valueRead, damaged []acceptor.Missing, out *paxos.Output) {
	r.awaited = len(damaged) + 1 // a fetch may end at once
	for _, m := range damaged {
		n.fetchValue(r, m, out)
	}
	n.releaseRead(r, out)
}

func (n *Node) fetchValue(r *valueRead, m acceptor.Missing, out *paxos.Output) {
	s := &n.fetches
	if f := s.byRef[m.Ref()]; f != nil {
		f.reads = append(f.reads, r)
		return
	}
	f := &valueFetch{Missing: m, reads: []*valueRead{r}}
	if value := n.recall(m.Ref()); value != "" {
		n.endFetch(f, m.Stub.WithValue(value), out)
		return
	}
	if s.byRef == nil {
		s.byRef = make(map[paxos.ValueRef]*valueFetch)
	}
	s.byRef[m.Ref()], s.all = f, append(s.all, f)
	for _, node := range n.Member.Nodes() {
		switch {
		case node.Name == n.self.Name || n.Member.Supports(node.Name, paxos.CapDamage) != paxos.IsSupported:
		case n.Member.Config().Has(node):
			f.asked = append(f.asked, node.Name)
		default:
			f.unasked = append(f.unasked, node.Name)
		}
	}
	n.sendFetch(f, f.asked, out)
	n.continueFetch(f, out)
}

// recall returns a value from the read caches, or "".
func (n *Node) recall(ref paxos.ValueRef) paxos.Value {
	if n.fetches.cached != nil {
		if e := n.fetches.cached(ref.Key); e != nil && e.Rev == ref.Rev {
			return e.Value
		}
	}
	return ""
}

// sendFetch sends the request of a fetch to some nodes, and restarts its timeout.
func (n *Node) sendFetch(f *valueFetch, to []string, out *paxos.Output) {
	f.deadline = n.clock.monotonic + max(n.timing.Round/4, 1)<<f.resends
	n.runVolatile(out, func(w *paxos.Output) {
		for _, name := range to {
			w.Send(n.Member.Config(), n.ProposerID(), paxos.NodeID{Name: name}, paxos.ValueRequest{Ref: f.Ref()})
		}
	})
}

// askSpares adds the next spares to the nodes that a fetch waits for.
func (n *Node) askSpares(f *valueFetch, out *paxos.Output) {
	next := f.unasked[:min(len(f.unasked), maxAskedSpares)]
	f.asked, f.unasked = append(f.asked, next...), f.unasked[len(next):]
	n.sendFetch(f, next, out)
}

// continueFetch asks further spares if no reply is due, and ends the fetch if there are none.
func (n *Node) continueFetch(f *valueFetch, out *paxos.Output) {
	for {
		f.asked = slices.DeleteFunc(f.asked, func(name string) bool { return !n.Member.ConnectedTo(name) })
		switch {
		case len(f.asked) > 0:
			return
		case len(f.unasked) == 0:
			n.endFetch(f, f.Stub.AsLost(), out)
			return
		}
		n.askSpares(f, out)
	}
}

// checkFetches handles the timeouts of the fetches, and the nodes that have disconnected.
func (n *Node) checkFetches(out *paxos.Output) {
	s := &n.fetches
	for _, f := range slices.Clone(s.all) { // an input that resumes may start another fetch
		if !s.isRunning(f) {
			continue
		}
		switch {
		case n.clock.monotonic < f.deadline:
		case f.resends < maxFetchResends:
			f.resends++
			n.sendFetch(f, f.asked, out)
			n.askSpares(f, out)
		default:
			f.asked = nil
		}
		n.continueFetch(f, out)
	}
	s.all = slices.DeleteFunc(s.all, func(f *valueFetch) bool { return !s.isRunning(f) })
}

// onValueReply handles the reply of a node. One that follows the end of its fetch still repairs the
// value, so a slow link only delays the repair.
func (n *Node) onValueReply(from string, m paxos.ValueReply, out *paxos.Output) {
	f, stub := n.fetches.byRef[m.Ref], n.Acceptor.Holds(m.Ref.Key, m.Ref.Rev)
	switch {
	case f != nil && len(m.Value) == f.Stub.ValueBytes():
		n.endFetch(f, f.Stub.WithValue(m.Value), out)
	case f != nil:
		f.asked = slices.DeleteFunc(f.asked, func(name string) bool { return name == from })
		n.continueFetch(f, out)
	case stub.IsStub() && len(m.Value) == stub.ValueBytes():
		n.repairWith(m.Ref, acceptor.Loan{m.Ref: stub.WithValue(m.Value)}, out)
	}
}

// endFetch passes the whole or the lost entry to the reads that wait for it.
func (n *Node) endFetch(f *valueFetch, e *paxos.Entry, out *paxos.Output) {
	reads := f.reads
	delete(n.fetches.byRef, f.Ref())
	f.reads = nil
	if e.IsLost() {
		n.Acceptor.MarkLost(f.Ref())
	}
	for _, r := range reads {
		r.loan[f.Ref()] = e
		n.releaseRead(r, out)
	}
}

// releaseRead counts one result that a read has waited for, and ends the read after the last.
func (n *Node) releaseRead(r *valueRead, out *paxos.Output) {
	r.awaited--
	if r.awaited == 0 {
		n.endRead(r, out)
	}
}

// serveValue replies to another node's fetch, whatever the epoch and the standing of this node.
func (n *Node) serveValue(env *paxos.Envelope, q paxos.ValueRequest, out *paxos.Output) {
	value := n.recall(q.Ref)
	if value == "" {
		n.runReplicaForKey(q.Ref.Key, out, func(w *paxos.Output) { n.stepReplica(env, w) })
		return
	}
	n.runVolatile(out, func(w *paxos.Output) {
		w.Send(n.Member.Config(), n.Member.Self(), env.From, paxos.ValueReply{Ref: q.Ref, Value: value})
	})
}
