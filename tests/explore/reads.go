package explore

import "github.com/paxoskv/paxoskv/internal/paxos"

// read emits the steps of a reader that queries two acceptors, each at any time. A third reply can
// only agree with one of the two, and another reader covers that pair. TestThirdAnswer checks this
// reduction.
func (m *model) read(s *state, emit emitter) {
	first := -1
	for i := range m.real {
		if s.cols[i].read() != 0 {
			first = i
		}
	}
	for i := range m.real {
		x := m.nodes.vote(s.cols[i].replica())
		n := *s
		switch first {
		case i:
			continue
		case -1:
			n.cols[i].setRead(x)
			n.setBegan(reader, m.highestChosen(s))
			emit(&n, act(stRead, i, x, 0), m.checkRead(&n, m.highestChosen(s), x, 0))
		default:
			n.cols[first].setRead(0)
			n.setBegan(reader, 0)
			emit(&n, act(stReadEnd, i, x, 0), m.checkRead(&n, s.began(reader), s.cols[first].read(), x))
		}
	}
}

func (m *model) checkRead(s *state, began, x, y int) string {
	for _, a := range m.reading(x, y) {
		if bad := m.checkResult(s, "query", began, a); bad != "" {
			return bad
		}
	}
	return ""
}

// reading returns the results of a real get and a real survey for the replies x and y of two
// acceptors, in every state of the ties. y is 0 if only one has replied.
func (m *model) reading(x, y int) []answer {
	return memoized(m.reads, x<<10|y, func() (all []answer) {
		for gx := paxos.Holds; gx <= paxos.Gone; gx++ {
			for gy := paxos.Holds; gy <= paxos.Gone; gy++ {
				if r, ok := m.runGet(m.configs.at(1).Config, m.answerWithTie(x, gx), m.answerWithTie(y, gy)); ok {
					all = added(all, answer{'g', r})
				}
				if r, ok := runSurvey(m.configs.at(1).Config, m.answerWithTie(x, gx), m.answerWithTie(y, gy)); ok {
					all = added(all, answer{'v', r})
				}
			}
		}
		return all
	})
}

// answerWithTie returns the query reply with number id, with its tie state set to g.
func (m *model) answerWithTie(id int, g paxos.TieState) *paxos.Answer {
	if id == 0 {
		return nil
	}
	x := m.answers.at(id)
	if x.Vote.Entry.Live() && len(x.Vote.Entry.Ties) > 0 {
		x.Vote.Tie = g
	}
	return &x
}

// runGet passes the acceptors' replies to a real get, each twice, and returns its result, if any.
func (m *model) runGet(cfg *paxos.Config, answers ...*paxos.Answer) (paxos.Result, bool) {
	d := newDriver(cfg, paxos.Request{Kind: paxos.Get, Key: key})
	q, _, _ := last[paxos.Query](d)
	for i, a := range answers {
		if a != nil {
			a.Round = q.Round
			d.deliver(i, *a)
			d.deliver(i, *a)
		}
	}
	return d.result()
}

// collect emits the steps in which a Collect for ballot b reaches a node. The collector may have
// queried in any epoch, and needs a suitable reply from every member of that epoch, each from any
// time.
func (m *model) collect(s *state, b int, emit emitter) {
	for e := 1; e <= s.last(); e++ {
		seats := m.configs.at(s.config(e)).seats
		for i := range m.real {
			seats &^= s.cols[i].collectable(e) >> (b - 1) & 1 << i
		}
		if seats == 0 && m.run.Drop {
			m.checkCollect(s, b, emit)
		}
		for i := range m.real {
			if seats == 0 {
				m.emitNodeStep(s, i, m.nodes.collect(i, s.cols[i].replica(), e, b), act(stCollect, i, b, 0), emit)
			}
		}
	}
}

// collectableBallots returns the bit set of ballots at which a reply lets the real collector
// collect, if the other two acceptors store the tombstone at that ballot.
// TestCollectorIsConjunctive shows that a collector needs exactly three such replies.
func (m *model) collectableBallots(answer int) int {
	return memoized(m.collectable, answer, func() (bits int) {
		x := m.answers.at(answer)
		for b := 1; b <= m.run.Ballots; b++ {
			tomb := &paxos.Entry{Rev: ballot(1), Tombstone: true}
			if x.Vote.Ballot == ballot(b) {
				tomb = x.Vote.Entry // there is one entry at a ballot
			}
			if !tomb.Tombstone {
				continue
			}
			ideal := paxos.Answer{Record: true, Vote: paxos.Vote{Ballot: ballot(b), Entry: tomb, Own: true}}
			for _, three := range [][3]paxos.Answer{{x, ideal, ideal}, {ideal, ideal, x}} {
				if at, ok := m.collects(three[:]...); ok && at == ballot(b) {
					bits |= 1 << (b - 1)
				}
			}
		}
		return bits
	})
}

// collects returns the ballot at which the real collector collects after these replies, if it does.
func (m *model) collects(answers ...paxos.Answer) (paxos.Ballot, bool) {
	d := newDriver(initialConfig(3), paxos.Request{Kind: paxos.CollectTombstone, Key: key})
	q, _, _ := last[paxos.Query](d)
	for i, a := range answers {
		a.Key, a.Round = key, q.Round
		d.deliver(i, a)
	}
	c, _, ok := last[paxos.Collect](d)
	return c.Ballot, ok
}
