package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// nodes runs the real replica, including its acceptor, epoch check and merges, once for each pair
// of a state and an input. States are interned snapshots.
type nodes struct {
	run  *Run
	real []*machine.Replica // one for each node, whose state is restored for each step
	slot int

	states   *interned[nodeState]
	configs  *interned[config]
	promises *interned[paxos.Promise]
	answers  *interned[paxos.Answer]
	entries  *interned[*paxos.Entry]

	memo    map[uint64]stepped
	counted map[[2]int]bool
	begun   map[passInput]int
	// fetches has the fetch to which each real replica was restored.
	fetches [maxNodes]*fetch
}

// nodeState is the state of one node. fetch is nil unless an entry is in flight to its pass.
type nodeState struct {
	machine.ReplicaSnapshot
	fetch *fetch
}

// config is a configuration with a bit set of its members and its quorum size.
type config struct {
	*paxos.Config
	seats, quorum int
}

// stepped is the result of an input: the next state and the reply. The reply is the number of a
// Promise or an Answer, 1 for a vote, and 0 for a rejection or no reply.
type stepped struct {
	to     uint32
	answer uint16
}

// timing lets a merge take one chunk, because a single key cannot be split. The time stays at 0, so
// no request of a pass times out.
var timing = paxos.Timing{Streams: 1, Round: 1000}

func newNodes(r *Run) *nodes {
	a := &nodes{run: r, slot: paxos.SlotOf(key), states: newInterned[nodeState](), configs: newInterned[config](),
		promises: newInterned[paxos.Promise](), answers: newInterned[paxos.Answer](), entries: newInterned[*paxos.Entry](),
		memo: make(map[uint64]stepped), counted: make(map[[2]int]bool), begun: make(map[passInput]int)}
	n := max(3, r.Members)
	for _, s := range r.Steps {
		if strings.ContainsAny(s, "ra") {
			n++
		}
	}
	for i := range n {
		a.real = append(a.real, machine.NewReplica(nodeID(i), 1, 3, 1, timing))
	}
	return a
}

// initial returns the number of node i's initial state: empty, and connected to the nodes of all
// ties.
func (a *nodes) initial(i int, first *paxos.Config) int {
	r := a.real[i]
	if a.run.Passes != "" {
		a.introduce(i)
	}
	for b := 1; b <= a.run.Ballots; b++ {
		r.Acceptor.Ties.NodeUp(tieNode(b), 1)
	}
	if slices.Contains(first.Members(), nodeID(i)) {
		a.deliver(r, paxos.Envelope{To: nodeID(i), Cluster: 1, Epoch: 1, Body: paxos.ConfigChosen{Config: first}})
	}
	return a.intern(i, r)
}

func (a *nodes) config(c *paxos.Config) int {
	x := config{c, 0, c.Size/2 + 1}
	for _, s := range c.Seats { // computed here, to stay independent of the core
		if i := indexOf(s.Node); i >= 0 { // a placeholder is no node
			x.seats |= 1 << i
		}
	}
	return a.configs.id(fmt.Sprintf("%+v", *c), x)
}

// intern returns the number of node i's state. The state includes the node's index only while it
// merges, because the sources of a merge depend on it.
func (a *nodes) intern(i int, r *machine.Replica) int {
	s := nodeState{r.Snapshot(a.slot), a.runningFetch(i)}
	var w strings.Builder
	if s.fetch != nil {
		fmt.Fprintf(&w, "fetch %s ", s.fetch.identity)
	}
	if a.run.Steps != nil {
		cfg := 0
		if s.Config.Epoch > 0 {
			c := s.Config.Clone()
			cfg = a.config(&c)
		}
		if s.Need == 0 {
			i = 0
		}
		fmt.Fprintf(&w, "%d %d %d %d %v %v ", i, cfg, s.Done, s.Need, s.Read, s.Incremental)
	}
	if !a.run.usesCollected() {
		s.Keys.State.Collected = paxos.Ballot{}
	}
	fmt.Fprintf(&w, "f%d c%d", number(s.Keys.State.Floor), number(s.Keys.State.Collected))
	fmt.Fprintf(&w, " r%d d%v", s.Keys.State.Reserved, s.Keys.DroppedPromises)
	for _, r := range s.Keys.State.Records {
		fmt.Fprintf(&w, " %s:%s %s %v %d %d", r.Key, r.Promised, r.Held.Ballot, r.Held.Own, r.Held.Epoch, a.entry(r.Held.Entry))
	}
	return a.states.id(w.String(), s)
}

// entry returns the number of an entry, interned by its content.
func (a *nodes) entry(e *paxos.Entry) int {
	if e == nil {
		return 0
	}
	return a.entries.id(fmt.Sprintf("%v %s %d %v", e, e.Value, len(e.Ties), e.Lineage), e)
}

// at restores node i's real replica to the state id, and returns it.
func (a *nodes) at(i, id int) *machine.Replica {
	s := a.states.at(id)
	if s.fetch == nil {
		a.real[i].Restore(s.ReplicaSnapshot)
	} else {
		a.replayPass(s.fetch.start)
		a.real[i].Acceptor.Restore(s.Keys)
	}
	a.fetches[i] = s.fetch
	return a.real[i]
}

func (a *nodes) deliver(r *machine.Replica, env paxos.Envelope) []paxos.Envelope {
	var out paxos.Output
	r.Step(0, env, &out)
	return out.Messages
}

// step passes a message of an epoch to node i, and returns the new state and the reply.
func (a *nodes) step(i, id, epoch int, from paxos.NodeID, b paxos.Body) (int, paxos.Body) {
	r := a.at(i, id)
	reply := a.request(r, i, epoch, from, b)
	return a.intern(i, r), reply
}

// request passes a message to a replica, and returns the reply if a proposer in that epoch would
// count it.
func (a *nodes) request(r *machine.Replica, i, epoch int, from paxos.NodeID, b paxos.Body) (reply paxos.Body) {
	for _, e := range a.deliver(r, paxos.Envelope{From: from, To: nodeID(i), Cluster: 1, Epoch: paxos.Epoch(epoch), Body: b}) {
		if e.To == from && a.counts(epoch, int(e.Epoch)) {
			reply = e.Body
		}
	}
	return reply
}

// counts reports whether the real proposer in epoch asked counts a reply from epoch answered.
func (a *nodes) counts(asked, answered int) bool {
	return asked == answered || memoized(a.counted, [2]int{asked, answered}, func() bool {
		cfg := &paxos.Config{Cluster: 1, Epoch: paxos.Epoch(asked), Size: 1, Seats: []paxos.Seat{{Node: nodeID(0)}}}
		d := inRound(history{cfg: cfg, b: 1, req: paxos.Request{Kind: paxos.Put, Key: key}})
		d.p.Step(paxos.Envelope{From: nodeID(0), To: d.self, Cluster: 1, Epoch: paxos.Epoch(answered),
			Body: paxos.Promise{Key: key, Ballot: ballot(1)}}, &d.out)
		_, _, yes := last[paxos.Accept](d)
		return yes
	})
}

// memoize runs f once for each node, state and input. Without configuration changes, all nodes
// share the results.
func (a *nodes) memoize(i, id, input int, f func() stepped) stepped {
	if a.run.Steps == nil {
		i = 0
	}
	return memoized(a.memo, uint64(i)<<61|uint64(id)<<37|uint64(input), f)
}

// The kinds of inputs.
const (
	inPrepare = iota << 28
	inAccept
	inCollect
	inAnswer
	inVote
	inFastPrepare
	inAdopt
	inMerge
	inDrop
	inFetched
	inReplace
	inRejoin
)

func (a *nodes) prepare(i, id, epoch, b int) stepped {
	return a.memoize(i, id, inPrepare|b<<4|epoch, func() stepped {
		to, reply := a.step(i, id, epoch, proposerID(b), paxos.Prepare{Key: key, Ballot: ballot(b)})
		s := stepped{to: uint32(to)}
		if p, ok := reply.(paxos.Promise); ok {
			s.answer = uint16(a.promise(p))
		}
		return s
	})
}

// promise returns the number of a promise's content. The ballot is left out, because the place
// where the number is stored implies it.
func (a *nodes) promise(p paxos.Promise) int {
	p.Ballot = paxos.Ballot{}
	if !a.run.usesCollected() {
		p.Collected = paxos.Ballot{}
	}
	return a.promises.id(fmt.Sprintf("%s %d %v %d %s", p.Vote.Ballot, a.entry(p.Vote.Entry), p.Vote.Own,
		p.Vote.Tie, p.Collected), p)
}

func (a *nodes) accept(i, id, epoch, b, entry int) stepped {
	return a.memoize(i, id, inAccept|b<<20|epoch<<16|entry, func() stepped {
		to, reply := a.step(i, id, epoch, proposerID(b), paxos.Accept{Key: key, Ballot: ballot(b), Entry: a.entries.at(entry)})
		s := stepped{to: uint32(to)}
		if _, ok := reply.(paxos.Accepted); ok {
			s.answer = 1
		}
		return s
	})
}

// voted is the value of stepped.answer for a vote on a fast Prepare.
const voted = 1<<16 - 1

// fastPrepare delivers a fast Prepare to a remote acceptor. If down is set, the acceptor is
// disconnected during the step from the node to which the replaced entry is tied.
func (a *nodes) fastPrepare(id, b int, c *class, down bool) stepped {
	input := inFastPrepare | b<<20 | c.over<<16 | c.entry
	if c.suspects {
		input |= 1 << 23
	}
	if down {
		input |= 1 << 24
	}
	return a.memoize(0, id, input, func() stepped {
		m := paxos.Prepare{Key: key, Ballot: ballot(b), Entry: a.entries.at(c.entry), Over: ballot(c.over), Suspects: c.suspects}
		r, tied := a.at(0, id), tieNode(number(m.Entry.Prev))
		if held := r.Acceptor.Holds(key, m.Entry.Prev); held.Live() && held.Lineage != nil {
			tied = held.Ties[0].Node // a swap keeps the ties
		}
		if down {
			r.Acceptor.Ties.NodeDown(tied)
		}
		reply := a.request(r, 0, 1, proposerID(b), m)
		r.Acceptor.Ties.NodeUp(tied, 1)
		s := stepped{to: uint32(a.intern(0, r))}
		switch p := reply.(type) {
		case paxos.Accepted:
			s.answer = voted
		case paxos.Promise:
			s.answer = uint16(a.promise(p))
		}
		return s
	})
}

func (a *nodes) collect(i, id, epoch, b int) int {
	return int(a.memoize(i, id, inCollect|b<<4|epoch, func() stepped {
		to, _ := a.step(i, id, epoch, proposerID(b), paxos.Collect{Key: key, Ballot: ballot(b)})
		return stepped{to: uint32(to)}
	}).to)
}

// answer returns the number of node i's reply to a query of an epoch, or 0 if it may not vote in
// that epoch.
func (a *nodes) answer(i, id, epoch int) int {
	return int(a.memoize(i, id, inAnswer|epoch, func() (s stepped) {
		_, reply := a.step(i, id, epoch, proposerID(0), paxos.Query{Key: key, Round: 1})
		if m, ok := reply.(paxos.Answer); ok {
			s.answer = uint16(a.answered(m))
		}
		return s
	}).answer)
}

// vote returns the number of a node's reply to the reader, reduced to the vote, which is all that a
// reader uses (TestReaderLooksAtVotes).
func (a *nodes) vote(id int) int {
	return int(a.memoize(0, id, inVote, func() stepped {
		m := paxos.Answer{Key: key, Vote: a.answers.at(a.answer(0, id, 1)).Vote, Record: true}
		return stepped{answer: uint16(a.answered(m))}
	}).answer)
}

func (a *nodes) answered(m paxos.Answer) int {
	return a.answers.id(fmt.Sprintf("%s %d %v %d %v %s %s", m.Vote.Ballot, a.entry(m.Vote.Entry), m.Vote.Own,
		m.Vote.Tie, m.Record, m.Promised, m.Floor), m)
}

// adopt delivers a chosen configuration to node i.
func (a *nodes) adopt(i, id, cfg int) int {
	return int(a.memoize(i, id, inAdopt|cfg, func() stepped {
		c := a.configs.at(cfg).Config
		to, _ := a.step(i, id, int(c.Epoch), nodeID(i), paxos.ConfigChosen{Config: c})
		return stepped{to: uint32(to)}
	}).to)
}

// merge makes node i request and merge the state of node j. That is one step, because an incomplete
// merge is not observable.
func (a *nodes) merge(i, id, j, from int) int {
	return int(a.memoize(i, id, inMerge|j<<24|from, func() stepped {
		ask := paxos.Envelope{From: nodeID(i), To: nodeID(j), Cluster: 1, Epoch: a.states.at(id).Config.Epoch,
			Body: paxos.MergeRequest{Until: paxos.Slots}}
		for _, e := range a.deliver(a.at(j, from), ask) {
			if _, ok := e.Body.(paxos.MergeState); ok {
				r := a.at(i, id)
				a.deliver(r, e)
				return stepped{to: uint32(a.intern(i, r))}
			}
		}
		return stepped{to: uint32(id)}
	}).to)
}
