package explore

import (
	"fmt"
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/transfer"
)

// A pass takes two steps. In the first, a node reads any set of other nodes, and the real core
// decides whether those reply and suffice. The fetched entry arrives in the second, after any other
// events. The simulator covers sources that change between their replies. A pass that settles its
// key is covered by the ballots whose operation is a get.

// passRuns returns the searches of nodes with paxos.CapRepair.
func passRuns() []*Run {
	putThenGets := map[int]string{1: "p"}
	return []*Run{
		{Name: "repair", What: "anti-entropy; three ballots of puts, gets and erasures, collects",
			Ballots: 3, Steps: []string{}, Passes: "r", Ops: "pg", Collect: true, MinStates: 244000},
		{Name: "pass-replace", What: "one replace, also from the former member; two ballots of puts, gets and erasures",
			Ballots: 2, Steps: []string{"r"}, Passes: "mr", Ops: "pg", MinStates: 65000},
		{Name: "pass-replace-2", What: "two replaces, also from the former members; one put",
			Ballots: 1, Steps: []string{"r", "r"}, Passes: "m", Ops: "n", MinStates: 33000},
		{Name: "standby", What: "a standby replaces a member; an entry, two gets or erasures, collects",
			Ballots: 3, Steps: []string{"r"}, Passes: "mf", Ops: "g", Live: true, Collect: true, SparesAdopt: true, MinStates: 325000},
		{Name: "standby-repair", What: "anti-entropy beside a standby that gets no seat; an entry, two gets or erasures, collects",
			Ballots: 3, Steps: []string{"a"}, Passes: "rf", Ops: "g", Live: true, Collect: true, SparesAdopt: true, MinStates: 98000},
		{Name: "online-grow-shrink", What: "the quorum rises and falls, with anti-entropy; one put",
			Ballots: 1, Steps: []string{"g", "s"}, Passes: "mr", Ops: "n", MinStates: 4700},
		{Name: "online-shrink", What: "an online shrink; a put, two gets or erasures, collects",
			Ballots: 3, Steps: []string{"s"}, Passes: "m", Ops: "g", OpsAt: putThenGets, Collect: true, MinStates: 1023000},
		{Name: "online-grow-add", What: "an online grow, then add; two ballots of puts",
			Ballots: 2, Steps: []string{"g", "a"}, Passes: "m", Ops: "n", Long: true, MinStates: 2760000},
		{Name: "online-any-3", What: "an online resize, then two steps of any kind; one put",
			Ballots: 1, Steps: []string{"gs", "rags", "rags"}, Passes: "m", Ops: "n", Long: true, MinStates: 3792000},
		{Name: "online-grow-two", What: "two members grow online, then add and replace, also from the former member; two ballots of puts",
			Ballots: 2, Members: 2, Steps: []string{"g", "a", "r"}, Passes: "m", Ops: "n", MinStates: 174000},
		{Name: "online-grow-one", What: "a cluster of one grows, then resizes online; two ballots of puts",
			Ballots: 2, Members: 1, Steps: []string{"o", "gs"}, Passes: "m", Ops: "n", MinStates: 261000},
		{Name: "online-any-2", What: "an online resize, then a step of any kind; one put",
			Ballots: 1, Steps: []string{"gs", "rags"}, Passes: "m", Ops: "n", MinStates: 137000},
	}
}

// passes emits the steps in which node i starts a pass, or receives the entry that it has fetched.
func (m *model) passes(s *state, i int, emit emitter) {
	at := s.cols[i].replica()
	state := &m.states.items[at]
	if state.fetch != nil {
		m.emitNodeStep(s, i, m.finishPass(i, at), act(stFetched, i, 0, 0), emit)
		return
	}
	if !m.run.allowsPass(i, state) {
		return
	}
	peers := 0
	for j := range m.real {
		if j != i && m.states.items[s.cols[j].replica()].Config.Epoch == state.Config.Epoch {
			peers |= 1 << j
		}
	}
	for set := peers; set > 0; set = (set - 1) & peers {
		in := passInput{node: i}
		for j := range m.real {
			in.states[j] = s.cols[j].replica() * ((set | 1<<i) >> j & 1)
		}
		m.emitNodeStep(s, i, m.beginPass(in), act(stPass, i, set, 0), emit)
	}
}

// passInput has the states of a node and of its sources, and zeros for the other nodes.
type passInput struct {
	node   int
	states [maxNodes]int
}

// fetch is a pass whose last reply is in flight. A snapshot has no pass, so it is restored by
// repeating its start.
type fetch struct {
	start passInput
	// identity is equal for passes that behave alike from here on.
	identity string
}

// beginPass returns the state of a node after the first step of a pass.
func (a *nodes) beginPass(in passInput) int {
	return memoized(a.begun, in, func() int {
		i := in.node
		reply := a.replayPass(in)
		if reply == nil {
			return a.intern(i, a.real[i])
		}
		deliverToPass(a.real[i], *reply)
		undisturbed := a.intern(i, a.real[i])
		a.replayPass(in)
		a.fetches[i] = &fetch{start: in, identity: fmt.Sprint(i, undisturbed)}
		return a.intern(i, a.real[i])
	})
}

// finishPass returns the state of a node after the second step of its pass.
func (a *nodes) finishPass(i, id int) int {
	return int(a.memoize(i, id, inFetched, func() stepped {
		s := a.states.at(id)
		reply := a.replayPass(s.fetch.start)
		a.real[i].Acceptor.Restore(s.Keys)
		deliverToPass(a.real[i], *reply)
		return stepped{to: uint32(a.intern(i, a.real[i]))}
	}).to)
}

// replayPass runs a pass on the real replicas, and returns the reply with its entry, if any.
func (a *nodes) replayPass(in passInput) *paxos.Envelope {
	var sources []transfer.Source
	for j, id := range in.states {
		if id == 0 {
			continue
		}
		a.real[j].Restore(a.states.at(id).ReplicaSnapshot)
		a.fetches[j] = nil
		if j != in.node {
			sources = append(sources, transfer.Source{Node: nodeID(j)})
		}
	}
	return runPass(a.real[in.node], sources, func(q paxos.Envelope) []paxos.Envelope { return a.deliver(a.real[indexOf(q.To)], q) })
}

// runPass runs a pass until it ends, waits or fetches an entry. It returns the reply with that
// entry, or nil.
func runPass(r *machine.Replica, sources []transfer.Source, serve func(paxos.Envelope) []paxos.Envelope) *paxos.Envelope {
	var out paxos.Output
	r.Member.StartPass(0, sources, &out)
	for requests := out.Messages; len(requests) > 0; requests = requests[1:] {
		for _, reply := range serve(requests[0]) {
			if m, ok := reply.Body.(paxos.Fetched); ok && len(m.Held) > 0 {
				return &reply
			}
			requests = append(requests, deliverToPass(r, reply)...)
		}
	}
	return nil
}

// deliverToPass passes a reply to a replica, and returns its next requests.
func deliverToPass(r *machine.Replica, reply paxos.Envelope) []paxos.Envelope {
	var out paxos.Output
	r.Step(0, reply, &out)
	r.Member.Replicate(0, nil, &out)
	return out.Messages
}

// runningFetch returns the fetch of node i, unless its last input has ended the pass.
func (a *nodes) runningFetch(i int) *fetch {
	if a.real[i].Member.ReplicationDue() == math.MaxInt64 {
		return nil
	}
	return a.fetches[i]
}

// introduce lets node i know that the others have paxos.CapRepair, so that it runs no full merge.
// They then disconnect, so that it starts no pass by itself.
func (a *nodes) introduce(i int) {
	var out paxos.Output
	m := a.real[i].Member
	for j := range a.real {
		if peer := nodeID(j); peer.Name != nodeID(i).Name {
			m.PeerUp(peer.Name, &out)
			m.OnHello(peer, paxos.Hello{Incarnation: 1}, &out)
			m.SetCapabilities(peer.Name, 1, []paxos.Capability{paxos.CapRepair}, &out)
			m.PeerDown(peer.Name, &out)
		}
	}
}
