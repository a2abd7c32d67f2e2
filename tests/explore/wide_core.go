package explore

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// wideCore runs the real acceptor and proposer for the wide model, once for each distinct input.
type wideCore struct {
	real *acceptor.Acceptor
	// empty is the state of an acceptor that has received nothing.
	empty uint16

	acceptors *interned[acceptor.Snapshot]
	configs   *interned[*paxos.Config]
	entries   *interned[*paxos.Entry]
	messages  *interned[paxos.Body]
	openings  *interned[wideOpening]

	steps     map[[3]uint16]wideStep
	reactions map[wideInputs]wideReaction
	queries   map[wideQuery]wideReaction
	surveys   map[acceptorSet]paxos.Result
	merged    map[wideMergeInput]uint16
}

func newWideCore() *wideCore {
	c := &wideCore{real: acceptor.NewAcceptor(wideID(0)),
		acceptors: newInterned[acceptor.Snapshot](), configs: newInterned[*paxos.Config](), entries: newInterned[*paxos.Entry](),
		messages: newInterned[paxos.Body](), openings: newInterned[wideOpening](),
		steps: make(map[[3]uint16]wideStep), reactions: make(map[wideInputs]wideReaction),
		queries: make(map[wideQuery]wideReaction), surveys: make(map[acceptorSet]paxos.Result),
		merged: make(map[wideMergeInput]uint16)}
	c.empty = c.intern(c.real)
	return c
}

// wideID returns the ID of the member with index i in the first configuration.
func wideID(i int) paxos.NodeID { return paxos.NodeID{Name: fmt.Sprint("m", i+1), Incarnation: 1} }

func initialWideConfig(size int) *paxos.Config {
	var members []paxos.NodeID
	for i := range size {
		members = append(members, wideID(i))
	}
	c := paxos.NewConfig(1, size, members)
	return &c
}

// narrow converts the number of an interned value for a wideState.
func narrow(id int) uint16 {
	if id > 1<<16-1 {
		panic("too many distinct values for a wideState")
	}
	return uint16(id)
}

func (c *wideCore) config(cfg *paxos.Config) uint16 {
	return narrow(c.configs.id(fmt.Sprint(*cfg), cfg))
}
func (c *wideCore) cfg(id uint16) *paxos.Config { return c.configs.at(int(id)) }

func (c *wideCore) entry(e *paxos.Entry) uint16 {
	if e == nil {
		return 0
	}
	return narrow(c.entries.id(fmt.Sprint(e, e.Value, e.Lineage), e))
}

func (c *wideCore) intern(a *acceptor.Acceptor) uint16 {
	s := a.Snapshot(paxos.SlotOf(key))
	identity := c.describe(s)
	for _, r := range s.State.Records {
		identity += fmt.Sprint(" ", c.entry(r.Held.Entry), r.Held.Epoch, c.entry(r.Provisional.Proposed()))
	}
	return narrow(c.acceptors.id(identity, s))
}

func (c *wideCore) describe(s acceptor.Snapshot) string {
	text := fmt.Sprint("floor ", s.State.Floor, ", collected ", s.State.Collected)
	for _, r := range s.State.Records {
		text += fmt.Sprintf(", promised %s, %s at %s, own %v", r.Promised, r.Held.Entry, r.Held.Ballot, r.Held.Own)
		if v := r.Provisional; v != nil {
			text += fmt.Sprintf(", provisional %s, need %d", v.Entry, v.Need)
		}
	}
	return text
}

// message returns the number of a message, which may be nil.
func (c *wideCore) message(b paxos.Body) uint16 {
	var identity string
	switch m := b.(type) {
	case nil:
		return 0
	case paxos.Prepare:
		identity = fmt.Sprint(m.Ballot, c.entry(m.Entry), m.Over, m.Provisional)
	case paxos.Accept:
		identity = fmt.Sprint(m.Ballot, c.entry(m.Entry))
	case paxos.Promise:
		v := m.Vote
		identity = fmt.Sprint(m.Ballot, m.Collected, m.Voted, v.Ballot, v.Own, v.Omitted, c.entry(v.Entry), c.entry(v.Provisional.Proposed()))
		if v.Provisional != nil {
			identity += fmt.Sprint(" ", v.Provisional.Need)
		}
	default:
		identity = fmt.Sprint(m)
	}
	return narrow(c.messages.id(fmt.Sprintf("%T %s", b, identity), b))
}

// wideStep is the state of an acceptor after a message, and its reply. votes reports an ordinary
// vote, and votesProvisionally the other kind.
type wideStep struct {
	acceptor, reply           uint16
	votes, votesProvisionally bool
}

// step passes a message to an acceptor.
func (c *wideCore) step(config, state, message uint16) wideStep {
	return memoized(c.steps, [3]uint16{config, state, message}, func() wideStep {
		reply := c.request(config, state, c.messages.at(int(message)))
		promise, _ := reply.(paxos.Promise)
		_, votes := reply.(paxos.Accepted)
		return wideStep{c.intern(c.real), c.message(reply), votes, promise.Voted}
	})
}

// request restores the real acceptor to a state, and returns its reply to a message, or nil.
func (c *wideCore) request(config, state uint16, m paxos.Body) paxos.Body {
	var out paxos.Output
	c.real.Restore(c.acceptors.at(int(state)))
	c.real.Step(0, c.cfg(config), wideID(0), m, &out)
	if len(out.Messages) == 0 {
		return nil
	}
	return out.Messages[0].Body
}

// wideOpening determines how a proposer starts a round. The proposer runs on the first member.
type wideOpening struct {
	config, round uint16
	// counter is that of the round's ballot.
	counter uint16
	fast    bool
	kind    paxos.Kind
	// expected is the rev of a swap or a delete.
	expected paxos.Rev
}

func (c *wideCore) opening(o wideOpening) uint16 { return narrow(c.openings.id(fmt.Sprint(o), o)) }

// wideInputs is what a proposer receives in a round. Its arrays are indexed by the members as the
// proposer sees them.
type wideInputs struct {
	opening uint16
	// replies has the replies to the Prepare. The first early of them arrive before the proposer's
	// timeout, if timesOut is set, and the others after it.
	replies  [maxWideMembers]uint16
	early    uint16
	timesOut bool
	// accepted has a bit for each member whose vote for the Accept arrives last.
	accepted uint16
}

// wideReaction has the messages that a proposer has sent in its first round, and its result.
type wideReaction struct {
	prepare, accept, commit, collect uint16
	announces                        bool
	result                           paxos.Result
}

// react replays inputs on a real proposer.
func (c *wideCore) react(in wideInputs) wideReaction {
	return memoized(c.reactions, in, func() wideReaction {
		o := c.openings.at(int(in.opening))
		d, b := c.open(o)
		members := d.cfg.Members()
		deliver := func(from, until int) {
			for i := from; i < until; i++ {
				if in.replies[i] != 0 {
					d.receive(members[i], c.messages.at(int(in.replies[i])))
				}
			}
		}
		deliver(0, int(in.early))
		if _, _, decided := last[paxos.Accept](d); in.timesOut && !decided {
			d.answerInspect()
			d.expire()
		}
		d.answerInspect()
		deliver(int(in.early), len(members))
		for i, member := range members {
			if in.accepted>>i&1 == 1 {
				d.receive(member, paxos.Accepted{Key: key, Ballot: b})
			}
		}
		d.p.CollectDue(func(paxos.Key) paxos.Ballot { return b }, &d.out)
		return c.reactionOf(d, b)
	})
}

// open starts an operation, and returns its proposer and the ballot of its first round.
func (c *wideCore) open(o wideOpening) (*driver, paxos.Ballot) {
	cfg := c.cfg(o.config)
	self := paxos.NodeID{Name: wideID(0).Name, Incarnation: 10 + uint64(o.round)}
	r := paxos.Request{Kind: o.kind, Key: key, Rev: o.expected, Lost: o.kind == paxos.Get} // Lost skips the query
	if o.kind == paxos.Put || o.kind == paxos.Swap {
		r.Value = value(int(o.round))
	}
	if o.kind == paxos.Put {
		r.Ties = []paxos.Tie{paxos.Mutable}
	}
	before := uint64(o.counter) - 1
	if o.fast && cfg.Size > 3 {
		before-- // the entry's rev takes a counter too
	}
	d := startDriver(cfg, self, before, r, o.fast)
	first, _, _ := last[paxos.Prepare](d)
	return d, first.Ballot
}

// answerInspect replies to the Inspect requests so far that the ties hold.
func (d *driver) answerInspect() {
	for _, e := range d.out.Messages {
		if m, ok := e.Body.(paxos.Inspect); ok {
			d.receive(e.To, paxos.Inspected{Key: key, Round: m.Round})
		}
	}
}

// reactionOf summarizes the output of a proposer for ballot b.
func (c *wideCore) reactionOf(d *driver, b paxos.Ballot) (r wideReaction) {
	r.result, _ = d.result()
	for _, e := range d.out.Messages {
		switch m := e.Body.(type) {
		case paxos.Prepare:
			if m.Ballot == b {
				r.prepare = c.message(m)
			}
		case paxos.Accept:
			r.accept = c.message(m)
		case paxos.Chosen:
			r.announces = true
		case paxos.Commit:
			r.announces, r.commit = true, c.message(m)
		case paxos.Collect:
			r.collect = c.message(m)
		}
	}
	return r
}

// acceptorSet has the sorted states of some acceptors, after zeros.
type acceptorSet struct {
	config    uint16
	acceptors [maxWideMembers]uint16
}

type wideQuery struct {
	acceptorSet
	kind paxos.Kind
}

// query returns the reaction of an operation to the answers of some acceptors.
func (c *wideCore) query(some acceptorSet, kind paxos.Kind) wideReaction {
	return memoized(c.queries, wideQuery{some, kind}, func() wideReaction {
		d := newDriver(c.cfg(some.config), paxos.Request{Kind: kind, Key: key})
		q, _, _ := last[paxos.Query](d)
		members := d.cfg.Members()
		for _, state := range some.acceptors {
			if state != 0 {
				d.receive(members[0], c.request(some.config, state, q))
				members = members[1:]
			}
		}
		return c.reactionOf(d, paxos.Ballot{})
	})
}
