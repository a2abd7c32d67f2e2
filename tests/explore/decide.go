package explore

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// replies is the set of phase 1 replies available to a proposer when it decides: for each node, the
// number of its promise (0 for none) and whether it rejects the ballot.
type replies struct {
	promise [maxNodes]uint16
	ballot  uint8
	// config is the number of the configuration of the ballot's epoch.
	config  uint8
	refuses uint8 // one bit per node
	// retry is set if the ballot retries the write of an earlier ballot.
	retry bool
}

// promisers returns one bit for each node whose promise is available.
func (h *replies) promisers() (set int) {
	for i, p := range h.promise {
		if p != 0 {
			set |= 1 << i
		}
	}
	return set
}

// only returns h restricted to the promises of the nodes in set.
func (h replies) only(set int) replies {
	for i := range h.promise {
		h.promise[i] *= uint16(set >> i & 1)
	}
	return h
}

// outcome is one possible reaction of a proposer to a set of replies.
type outcome struct {
	// prop is the next state of the proposer: ended, or a class.
	prop int
	// answers are the results returned without phase 2.
	answers []answer
	// denies is set if a retried write reported that it did not take effect.
	denies bool
	// settles is set if a settle operation finished.
	settles bool
	// violation describes the invariant that the step violated, if any.
	violation string
}

// answer is the result of an operation. kind is one of the letters of Run.Ops.
type answer struct {
	kind   byte
	result paxos.Result
}

func (a answer) String() string {
	op := map[byte]string{'p': "put", 'n': "put without ties", 'r': "retried write", 'g': "get", 'e': "erase",
		'x': "erase of another rev", 'a': "re-accept", 'c': "collect", 's': "settle", 'f': "fast write", 'v': "survey",
		'w': "swap", 'd': "delete", 'W': "swap of rev 1", 'D': "delete of rev 1"}[a.kind]
	switch a.result.Kind {
	case paxos.Found:
		return fmt.Sprintf("%s answers %s", op, name(a.result.Entry))
	case paxos.NotFound:
		if a.result.Mine {
			return op + " answers deleted"
		}
		return op + " answers not found"
	case paxos.Damaged:
		return fmt.Sprintf("%s answers damaged, sent: %t", op, a.result.Sent)
	case paxos.Indeterminate:
		return op + " answers indeterminate"
	}
	return op + " ends"
}

// added returns all with a appended, unless it has an equivalent result.
func added(all []answer, a answer) []answer {
	if slices.ContainsFunc(all, func(o answer) bool { return o.String() == a.String() }) {
		return all
	}
	return append(all, a)
}

// class is an equivalence class of proposers in phase 2. It represents all operations, of any kind,
// that request the same votes.
type class struct {
	entry int
	// over is the ballot of the entry that a fast put replaces.
	over int
	// suspects is set if the proposer only suspects the entry being replaced. bad describes an
	// invariant that the proposal violates.
	suspects  bool
	bad       string
	histories []history
	// ends caches the proposer's reaction to each combination of votes and rejections.
	ends [64]*ending
}

// history is an operation with the inputs that brought its proposer into its state. Replaying the
// inputs reproduces that state.
type history struct {
	cfg  *paxos.Config
	kind byte
	b    int
	fast bool // the proposer is the first acceptor's node
	req  paxos.Request
	// needsValue is set if the operation has abandoned an earlier round for lack of a value.
	needsValue bool
	inputs     []input
}

// input is a message to a proposer, or the expiry of its timer.
type input struct {
	from int
	body paxos.Body // nil: the timer
}

func (t history) with(w ...input) history {
	t.inputs = append(slices.Clone(t.inputs), w...)
	return t
}

// play replays a history on a real proposer. It duplicates every message, and interleaves messages
// that the proposer must ignore.
func (m *model) play(t history) *driver {
	d := inRound(t)
	d.sendNoise(t.b)
	for _, w := range t.inputs {
		if w.body == nil {
			d.expire()
			continue
		}
		d.deliver(w.from, w.body)
		d.deliver(w.from, w.body)
		d.sendNoise(t.b)
	}
	return d
}

// decide returns all possible reactions of a ballot's proposer to the replies h.
func (m *model) decide(h replies) []outcome {
	return memoized(m.decided, h, func() []outcome {
		cfg := m.configs.at(int(h.config))
		c := &outcomeSet{m: m, classes: make(map[string]*outcome)}
		for _, inputs := range m.lostOrders(h, m.orders(h)) {
			for _, w := range m.tieStates(inputs) {
				for _, t := range lostVariants(m.requests(h, w), w) {
					t.cfg = cfg.Config
					if len(w) > cfg.quorum && !m.waits(t.with(w[:cfg.quorum]...)) {
						continue // the proposer continues before the last promise arrives
					}
					c.run(t.with(w...))
				}
			}
		}
		return c.outcomes()
	})
}

// waits reports whether the proposer still waits for promises after a history.
func (m *model) waits(t history) bool {
	d := m.play(t)
	_, _, sent := last[paxos.Accept](d)
	_, ended := d.result()
	_, _, asks := last[paxos.Inspect](d)
	return !sent && !ended && !asks
}

// orders lists the sequences of replies that may reach the proposer first: one, two or three
// promises, or one promise and a rejection. In a run with configuration changes, the only sequence
// is h itself.
func (m *model) orders(h replies) (all [][]input) {
	var came []input
	for i, p := range h.promise {
		if p != 0 {
			came = append(came, m.promised(int(h.ballot), i, int(p)))
		}
	}
	if m.run.Steps != nil {
		return [][]input{came}
	}
	for i, w := range came {
		for j := i + 1; j < len(came); j++ {
			all = append(all, []input{w, came[j]})
			if len(came) == 3 {
				all = append(all, []input{w, came[j], came[3-i-j]})
			}
		}
		for j := range 3 {
			if j != w.from && h.refuses>>j&1 == 1 {
				no := refusal(int(h.ballot), j)
				all = append(all, []input{w, no}, []input{no, w})
			}
		}
		all = append(all, []input{w})
	}
	return all
}

// promised returns the promise with number id, as sent by acceptor i for ballot b.
func (m *model) promised(b, i, id int) input {
	p := m.promises.at(id)
	p.Key, p.Ballot = key, ballot(b)
	return input{i, p}
}

// tieStates expands the promises with every combination of tie states: each acceptor may report
// holds, suspect or gone.
func (m *model) tieStates(inputs []input) [][]input {
	all := [][]input{nil}
	for _, w := range inputs {
		p, ok := w.body.(paxos.Promise)
		states := []paxos.TieState{paxos.Holds}
		if ok && p.Vote.Entry.Live() && len(p.Vote.Entry.Ties) > 0 && !m.run.TiesHold {
			states = append(states, paxos.Suspect, paxos.Gone)
		}
		var next [][]input
		for _, before := range all {
			for _, s := range states {
				if ok {
					p.Vote.Tie = s
					w.body = p
				}
				next = append(next, append(slices.Clone(before), w))
			}
		}
		all = next
	}
	return all
}

// requests lists the operations that the ballot may belong to.
func (m *model) requests(h replies, inputs []input) []history {
	var all []history
	b := int(h.ballot)
	add := func(kind byte, r paxos.Request) {
		r.Key = key
		all = append(all, history{kind: kind, b: b, req: r})
	}
	if first := m.run.RetryOf[b]; h.retry {
		r := m.run.firstRequest(first)
		if m.run.Elsewhere {
			r.Earlier = paxos.Window{From: ballot(first).Counter - 1, To: ballot(b).Counter - 1}
		} else {
			r.Sent = []paxos.Rev{ballot(first)}
		}
		add('r', r)
		return all
	}
	for _, kind := range []byte(m.run.ops(b)) {
		switch kind {
		case 'p':
			add(kind, m.run.put(b))
		case 'n':
			add(kind, paxos.Request{Kind: paxos.Put, Value: value(b)})
		case 'w', 'd', 'W', 'D':
			add(kind, swapRequest(kind, b, inputs))
		case 'g':
			add(kind, paxos.Request{Kind: paxos.Get})
		case 's':
			add(kind, paxos.Request{Kind: paxos.Settle, Rev: ballot(b - 1)})
		case 'a':
			add(kind, paxos.Request{Kind: paxos.Reaccept})
		case 'c':
			add(kind, paxos.Request{Kind: paxos.CollectTombstone})
		case 'e':
			rev := paxos.Rev{}
			if cur := current(inputs).Entry; cur != nil {
				rev = cur.Rev
			}
			add('e', paxos.Request{Kind: paxos.Erase, Rev: rev})
			add('x', paxos.Request{Kind: paxos.Erase, Rev: ballot(maxBallots + 1)})
		}
	}
	return all
}

// current returns the vote with the highest ballot among the promises.
func current(inputs []input) paxos.Vote {
	var cur paxos.Vote
	for _, w := range inputs {
		if p, ok := w.body.(paxos.Promise); ok && p.Vote.Entry != nil && cur.Ballot.Less(p.Vote.Ballot) {
			cur = p.Vote
		}
	}
	return cur
}
