package explore

import (
	"fmt"
	"math/bits"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ending is the reaction of a class of proposers to a set of votes and rejections.
type ending struct {
	answers []answer
	// announced is set if any of them sends Chosen.
	announced bool
}

// checkEndings passes the votes and rejections of ballot b to its proposer and checks the reaction:
// it may return a result or send Chosen only if a quorum voted. It returns the violation, or "".
func (m *model) checkEndings(s *state, b int) string {
	e := m.entry(s, b)
	if e == 0 || m.run.Steps != nil {
		return ""
	}
	votes, refusals := 0, 0
	for i := range m.real {
		if s.cols[i].votedFor(b) == 1 {
			votes |= 1 << i
		} else if m.nodes.accept(i, s.cols[i].replica(), 1, b, e).answer == 0 {
			refusals |= 1 << i
		}
	}
	chosen := bits.OnesCount(uint(votes)) >= quorum
	if local, fast := s.fast(b); fast {
		votes, refusals = localFirst(votes, local), localFirst(refusals, local)
		if votes&^1 == 0 {
			return ""
		}
	}
	end := m.ending(m.classes.at(s.prop(b)-firstClass), votes, refusals)
	if end.announced && !chosen {
		return fmt.Sprintf("chosen: P%d tells that its ballot is chosen, which no quorum voted for", b)
	}
	for _, a := range end.answers {
		if bad := m.checkEnding(s, b, chosen, a); bad != "" {
			return bad
		}
		if a.settles() {
			if bad := m.checkSettled(s, b); bad != "" {
				return bad
			}
		}
		if a.denies() {
			s.deny(m.run.first())
			if bad := m.checkChain(s); bad != "" {
				return bad
			}
		}
	}
	return ""
}

// checkEnding checks the result of a round that ran phase 2: it must be the state of the chain
// after the round's own entry was chosen.
func (m *model) checkEnding(s *state, b int, chosen bool, a answer) string {
	if bad := m.checkLostResult(s, fmt.Sprintf("P%d", b), a); bad != "" {
		return bad
	}
	f := m.fact(m.entry(s, b))
	wrong := !chosen
	switch r := a.result; {
	case r.Kind == paxos.Found && a.kind == 'r' && r.Mine:
		wrong = wrong || !m.tookEffect(s, number(r.Entry.Rev))
	case r.Kind == paxos.Found:
		wrong = wrong || f.tomb || f.rev != number(r.Entry.Rev)
	case r.Kind == paxos.NotFound && r.Mine:
		wrong = wrong || !m.applied(s, b) && !(a.kind == 'r' && m.applied(s, m.run.first()))
	case r.Kind == paxos.NotFound:
		wrong = wrong || !f.tomb
	case r.Kind == paxos.Damaged:
		wrong = wrong || f.rev == b || a.denies() && m.applied(s, m.run.first())
	case r.Kind == paxos.Indeterminate:
		wrong = true
	}
	if wrong {
		return fmt.Sprintf("answer: P%d: %v after the votes on %s, chosen: %v", b, a, f.name, chosen)
	}
	return ""
}

// ending replays phase 2 for each history of the class, once with the votes first and once with the
// rejections first.
func (m *model) ending(c *class, votes, refusals int) *ending {
	at := &c.ends[votes<<3|refusals]
	if *at != nil {
		return *at
	}
	end := &ending{}
	for _, t := range c.histories {
		var yes, no []input
		for i := 2; i >= 0; i-- { // acceptor 0 may be the local acceptor of a fast put, which votes last
			if votes>>i&1 == 1 {
				yes = append(yes, vote(t.b, i))
			}
			if refusals>>i&1 == 1 {
				no = append(no, refusal(t.b, i))
			}
		}
		for _, d := range []*driver{m.play(t.with(yes...).with(no...)), m.play(t.with(no...).with(yes...))} {
			if r, ok := d.result(); ok {
				end.answers = append(end.answers, answer{t.kind, r})
			}
			_, _, told := last[paxos.Chosen](d)
			end.announced = end.announced || told
		}
	}
	*at = end
	return end
}
