package explore

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// replies is what a proposer may have received when it decides: for each node the
// number of its promise (0: none), and whether it refuses.
type replies struct {
	promise [maxNodes]uint16
	ballot  uint8
	// config is the number of the configuration of its epoch.
	config  uint8
	refuses uint8 // bits
	// retry says that the put of an earlier ballot is retried.
	retry bool
}

// promisers has a bit for each node whose promise came.
func (h *replies) promisers() (set int) {
	for i, p := range h.promise {
		if p != 0 {
			set |= 1 << i
		}
	}
	return set
}

// only is h with the promises of some nodes.
func (h replies) only(set int) replies {
	for i := range h.promise {
		h.promise[i] *= uint16(set >> i & 1)
	}
	return h
}

// outcome is one way to go on after these answers.
type outcome struct {
	// prop is the next state of the proposer: ended, or a class.
	prop int
	// answers are the results that were returned at once.
	answers []answer
	// denies says that a retried put returned another's value.
	denies bool
	// settles says that a settle is done.
	settles bool
	// violation is a rule that the step itself broke.
	violation string
}

// answer is the result of an operation of a kind (the letters of Run.Ops).
type answer struct {
	kind   byte
	result paxos.Result
}

func (a answer) String() string {
	op := map[byte]string{'p': "put", 'n': "put without ties", 'r': "retried put", 'g': "get", 'e': "erase",
		'x': "erase of another rev", 'c': "collect", 's': "settle"}[a.kind]
	switch a.result.Kind {
	case paxos.Found:
		return fmt.Sprintf("%s answers %s", op, name(a.result.Entry))
	case paxos.NotFound:
		return op + " answers not found"
	case paxos.Indeterminate:
		return op + " answers indeterminate"
	}
	return op + " ends"
}

// added is all with a, if that says something new.
func added(all []answer, a answer) []answer {
	if slices.ContainsFunc(all, func(o answer) bool { return o.String() == a.String() }) {
		return all
	}
	return append(all, a)
}

// class is a proposer that waits for votes on an entry. It stands for the operations, of
// different kinds, that would ask for the same votes here.
type class struct {
	entry int
	// over is the ballot over which a fast put is made.
	over int
	// suspects says that its proposer only suspects what the entry replaces; bad is a rule that it broke.
	suspects  bool
	bad       string
	histories []history
	// ends holds the proposer's answer for each set of voters and refusers.
	ends [64]*ending
}

// history is the list of messages that brought a proposer into its state. The same messages
// bring it there again.
type history struct {
	cfg    *paxos.Config
	kind   byte
	b      int
	fast   bool // the proposer is the first acceptor's node
	req    paxos.Request
	inputs []input
}

type input struct {
	from int
	body paxos.Body // nil: the timer
}

func (t history) with(w ...input) history {
	t.inputs = append(slices.Clone(t.inputs), w...)
	return t
}

// play runs the real proposer through the talk. Every message comes twice, and between
// messages that must not count.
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

// decide lists all ways to go on for the proposer of a ballot.
func (m *model) decide(h replies) []outcome {
	return memoized(m.decided, h, func() []outcome {
		cfg := m.configs.at(int(h.config))
		c := &outcomeSet{m: m, classes: make(map[string]*outcome)}
		for _, inputs := range m.orders(h) {
			for _, w := range m.tieStates(inputs) {
				for _, t := range m.requests(h, w) {
					t.cfg = cfg.Config
					if len(w) > cfg.quorum && !m.waits(t.with(w[:cfg.quorum]...)) {
						continue // it has gone on before the last promise came
					}
					c.run(t.with(w...))
				}
			}
		}
		return c.outcomes()
	})
}

// waits says whether the proposer has not gone on after a talk.
func (m *model) waits(t history) bool {
	d := m.play(t)
	_, _, sent := last[paxos.Accept](d)
	_, ended := d.result()
	_, _, asks := last[paxos.Inspect](d)
	return !sent && !ended && !asks
}

// orders lists the sets of answers that may reach the proposer first: one promise, two, one
// and refusals, or three. While seats change, there are just those that it is given.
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

// promised is the promise with that number, from acceptor i to ballot b.
func (m *model) promised(b, i, id int) input {
	p := m.promises.at(id)
	p.Key, p.Ballot = key, ballot(b)
	return input{i, p}
}

// tieStates adds every possible state of ties to the votes: each acceptor may find that
// the ties hold, suspect one, or know that one is gone.
func (m *model) tieStates(inputs []input) [][]input {
	all := [][]input{nil}
	for _, w := range inputs {
		p, ok := w.body.(paxos.Promise)
		states := []paxos.TieState{paxos.Holds}
		if ok && p.Vote.Entry.Live() && len(p.Vote.Entry.Ties) > 0 {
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
		r := paxos.Request{Kind: paxos.Put, Value: value(first), Ties: []paxos.Tie{tie(first)}}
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
			add(kind, paxos.Request{Kind: paxos.Put, Value: value(b), Ties: []paxos.Tie{tie(b)}})
		case 'n':
			add(kind, paxos.Request{Kind: paxos.Put, Value: value(b)})
		case 'g':
			add(kind, paxos.Request{Kind: paxos.Get})
		case 's':
			add(kind, paxos.Request{Kind: paxos.Settle, Rev: ballot(b - 1)})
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

// current is the vote of the highest ballot among promises.
func current(inputs []input) paxos.Vote {
	var cur paxos.Vote
	for _, w := range inputs {
		if p, ok := w.body.(paxos.Promise); ok && p.Vote.Entry != nil && cur.Ballot.Less(p.Vote.Ballot) {
			cur = p.Vote
		}
	}
	return cur
}
