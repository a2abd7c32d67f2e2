package explore

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// print describes the step from s to n, and the nodes after it.
func (m *model) print(s, n *state, a action) string {
	return fmt.Sprintf("%-64s %s", m.describe(s, n, a), m.show(n))
}

func (m *model) describe(s, n *state, act action) string {
	kind, x, b, z := act.parts()
	a := fmt.Sprintf("A%d", x+1)
	switch kind {
	case stPromise:
		if z == 0 || s.prop(b) != undecided {
			return fmt.Sprintf("%s promises %d, late", a, b)
		}
		return fmt.Sprintf("%s promises %d: %s", a, b, voteName(m.promises.at(z).Vote))
	case stDecide:
		h := m.pendingReplies(s, b).only(z)
		return m.describeDecision(h, m.decide(h)[x])
	case stAccept:
		return fmt.Sprintf("%s accepts %s@%d", a, m.fact(m.entry(s, b)).name, b)
	case stCollect:
		return fmt.Sprintf("%s collects the tombstone held at %d", a, b)
	case stDrop:
		return fmt.Sprintf("%s drops its promise", a)
	case stLose:
		return fmt.Sprintf("%s loses its value", a)
	case stRegain:
		return fmt.Sprintf("%s regains its value", a)
	case stRejoin:
		return fmt.Sprintf("%s loses records, and continues as A%d", a, rejoinedNode+1)
	case stRead:
		return fmt.Sprintf("a query begins, %s answers %s", a, voteName(m.answers.at(b).Vote))
	case stReadEnd:
		return fmt.Sprintf("the query goes on, %s answers %s", a, voteName(m.answers.at(b).Vote))
	case stOpen:
		return fmt.Sprintf("%s promises %d, and %s is put fast, over %d", a, b, origin(m.entries.at(m.entry(n, b))), m.classes.at(n.prop(b)-firstClass).over)
	case stVote:
		if n.cols[x].votedFor(b) == 1 {
			return fmt.Sprintf("%s votes for %s at once", a, m.fact(m.entry(n, b)).name)
		}
		return fmt.Sprintf("%s promises %d, and does not vote", a, b)
	case stUnvoted:
		return fmt.Sprintf("P%d got no vote", b)
	case stChoose:
		cfg := m.configs.at(n.config(x))
		return fmt.Sprintf("epoch %d is chosen: size %d, seats %b", x, cfg.Size, cfg.seats)
	case stPass:
		return fmt.Sprintf("%s compares itself with the nodes %b", a, b)
	case stFetched:
		return fmt.Sprintf("%s receives the entry that it has fetched", a)
	case stAdopt:
		return fmt.Sprintf("%s adopts epoch %d", a, b)
	}
	return fmt.Sprintf("%s merges the state of A%d", a, b+1)
}

func (m *model) describeDecision(h replies, o outcome) string {
	if o.prop == ended {
		return fmt.Sprintf("P%d ends: %v", h.ballot, o.answers)
	}
	c := m.classes.at(o.prop - firstClass)
	var kinds []string
	for _, t := range c.histories {
		kinds = append(kinds, string(t.kind))
	}
	return fmt.Sprintf("P%d asks to accept %s (%s)", h.ballot, origin(m.entries.at(c.entry)), strings.Join(kinds, " "))
}

func voteName(v paxos.Vote) string {
	if v.Entry == nil {
		return "nothing"
	}
	s := fmt.Sprintf("%s@%d", name(v.Entry), number(v.Ballot))
	if !v.Own {
		s += ", a copy"
	}
	if v.Tie != paxos.Holds {
		s += ", tie " + v.Tie.String()
	}
	return s
}

func (m *model) show(s *state) string {
	var w []string
	for i := range m.real {
		st := m.states.at(s.cols[i].replica())
		is := fmt.Sprintf("floor %d", number(st.Keys.State.Floor))
		if rs := st.Keys.State.Records; len(rs) > 0 {
			h := rs[0].Held
			is = fmt.Sprintf("promised %d, %s", number(rs[0].Promised), voteName(paxos.Vote{Ballot: h.Ballot, Entry: h.Entry, Own: h.Own}))
		}
		if m.run.Steps != nil {
			is += fmt.Sprintf(", epoch %d, owes %d merges", st.Config.Epoch, st.Need)
		}
		w = append(w, fmt.Sprintf("A%d[%s]", i+1, is))
	}
	return strings.Join(w, " ")
}
