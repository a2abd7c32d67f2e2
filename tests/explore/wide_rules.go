package explore

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// checkSuccessor checks an entry that is chosen next. It must be the last chosen one or follow it,
// and must not give effect to a write that has denied its effect.
func (m *wideModel) checkSuccessor(s *wideState, entry uint16) string {
	e, head := m.entries.at(int(entry)), m.entries.at(int(s.head))
	follows := head == nil || entry == s.head || head.Tombstone && head.Rev.Less(e.Rev)
	for ancestor := e; ancestor != nil; ancestor = m.createdAt(s, ancestor.Prev) {
		follows = follows || ancestor.Prev == head.Rev
		for round, created := range s.created {
			if s.denied>>round&1 == 1 && m.entries.at(int(created[0])) == ancestor {
				return fmt.Sprintf("retry: %s is chosen, though the write of %s has reported no effect", e, ancestor)
			}
		}
	}
	if !follows {
		return fmt.Sprintf("chain: %s is chosen after %s, which it does not follow", e, head)
	}
	return ""
}

// createdAt returns the entry that a round has created with a rev, or nil.
func (m *wideModel) createdAt(s *wideState, rev paxos.Rev) *paxos.Entry {
	for _, created := range s.created {
		for _, entry := range created {
			if e := m.entries.at(int(entry)); e != nil && e.Rev == rev {
				return e
			}
		}
	}
	return nil
}

// checkResult checks that a result, if there is one, is the state of the key.
func (m *wideModel) checkResult(s *wideState, r paxos.Result) string {
	switch head := m.entries.at(int(s.head)); {
	case r.Kind == paxos.Found && (!head.Live() || head.Rev != r.Entry.Rev):
		return fmt.Sprintf("answer: %s is found, but the last chosen entry is %s", r.Entry, head)
	case r.Kind == paxos.NotFound && head.Live():
		return fmt.Sprintf("answer: nothing is found, but the last chosen entry is %s", head)
	case r.Kind == paxos.Indeterminate:
		return "answer: the first round of a write is indeterminate"
	}
	return ""
}

// probeCounter is the counter of a ballot above those of all rounds.
const probeCounter = counterStep * (maxWideRounds + 2)

// probe checks what a get would find in each quorum, with a query and with a round, and what a
// survey would.
func (m *wideModel) probe(s *wideState) string {
	t := m.begin(s, 'g', wideOpening{config: s.config, counter: probeCounter, kind: paxos.Get}, nil)
	prepare := m.react(wideInputs{opening: t.opening}).prepare
	for set := range subsets(m.voters(s), m.quorum(s)) {
		round := m.prepare(t, set, prepare)
		round.counted = set
		in, _ := round.inputs()
		r := m.react(in)
		bad := m.checkResult(s, m.query(m.acceptorsOf(s, set), paxos.Get).result)
		if accept, proposes := m.messages.at(int(r.accept)).(paxos.Accept); bad == "" && proposes {
			bad = m.checkSuccessor(s, m.entry(accept.Entry))
		} else if bad == "" {
			bad = m.checkResult(s, r.result)
		}
		if bad != "" {
			return fmt.Sprintf("%s, by a get in members %s", bad, memberList(set))
		}
		if bad := m.checkResult(s, m.survey(m.acceptorsOf(s, set))); bad != "" {
			return fmt.Sprintf("%s, by a survey of members %s", bad, memberList(set))
		}
	}
	return ""
}
