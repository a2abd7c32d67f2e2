package explore

import (
	"math/bits"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// reconfigure emits the steps of configuration changes: choosing, adopting and merging. The Paxos
// instance for a configuration is abstract: the next one is chosen once a quorum of voting members
// has adopted the current one, and each node learns of it at any time. A crashed node is one that
// takes no more steps. The returned emitter also checks, after any step, that a get would return
// the right result.
func (m *model) reconfigure(s *state, emit emitter) emitter {
	asked := func(n *state, a action, bad string) {
		if bad == "" {
			bad = m.checkQueries(n)
		}
		emit(n, a, bad)
	}
	m.chooseConfig(s, asked)
	for i := range m.real {
		at := s.cols[i].replica()
		for e := int(m.states.at(at).Config.Epoch) + 1; e <= s.last(); e++ {
			retains := m.run.Passes != "" && m.states.at(at).Config.Has(nodeID(i))
			if cfg := s.config(e); m.run.SparesAdopt || retains || m.configs.at(cfg).seats>>i&1 == 1 { // otherwise adopting only stops it from voting
				m.emitNodeStep(s, i, m.adopt(i, at, cfg), act(stAdopt, i, e, 0), asked)
			}
		}
		if m.run.Passes != "" {
			m.passes(s, i, asked)
			continue
		}
		for j := range m.real {
			if i != j && m.states.at(at).Need > 0 {
				m.emitNodeStep(s, i, m.merge(i, at, j, s.cols[j].replica()), act(stMerge, i, j, 0), asked)
			}
		}
	}
	return asked
}

// chooseConfig emits the steps in which the next configuration is chosen.
func (m *model) chooseConfig(s *state, emit emitter) {
	e := s.last()
	if e > len(m.run.Steps) {
		return
	}
	cfg, votes, merging := m.configs.at(s.config(e)), 0, false
	for i := range m.real {
		if cfg.seats>>i&1 == 0 {
			continue
		}
		at := s.cols[i].replica()
		if m.answer(i, at, e) != 0 {
			votes++
		}
		merging = merging || cfg.MergeEpoch(nodeID(i)) > m.states.at(at).Done
	}
	if votes < cfg.quorum {
		return
	}
	for _, next := range m.successors(s, cfg, merging) {
		if m.run.Passes != "" && next.Size != cfg.Size {
			next = cfg.Online(next)
		}
		n := *s
		n.choose(e+1, m.config(&next))
		emit(&n, act(stChoose, e+1, 0, 0), "")
	}
}

// successors returns the configurations that may follow cfg.
func (m *model) successors(s *state, cfg config, merging bool) (all []paxos.Config) {
	had := 0
	for e := 1; e <= int(cfg.Epoch); e++ {
		had |= m.configs.at(s.config(e)).seats
	}
	next, members := nodeID(bits.OnesCount(uint(had))), cfg.Members() // nodes become members in index order
	if cfg.Epoch == 1 {
		members = members[:1] // the members of the first configuration are symmetric
	}
	for _, kind := range m.run.Steps[cfg.Epoch-1] {
		switch free := cfg.Size - len(cfg.Seats); {
		case kind == 'r':
			for _, old := range members {
				all = append(all, cfg.Replace(old, next))
			}
		case kind == 'v' && bits.OnesCount(uint(cfg.seats)) > cfg.quorum:
			for _, old := range slices.DeleteFunc(slices.Clone(members), paxos.NodeID.IsPlaceholder) {
				all = append(all, cfg.Vacate(old))
			}
		case kind == 'b':
			all = append(all, returns(cfg, had)...)
		case kind == 'a' && free > 0:
			all = append(all, cfg.Add(next))
		case kind == 'o':
			all = append(all, cfg.GrowFromOne([]paxos.NodeID{nodeID(1)}), cfg.GrowFromOne([]paxos.NodeID{nodeID(1), nodeID(2)}))
		case kind == 'g' && !merging && len(cfg.Seats) >= (cfg.Size+1)/2+1:
			all = append(all, cfg.Grow())
		case kind == 's' && !merging && free > 0:
			all = append(all, cfg.Shrink(paxos.NodeID{}))
		case kind == 's' && !merging && cfg.Size > 2:
			for _, n := range members {
				all = append(all, cfg.Shrink(n))
			}
		}
	}
	return all
}

// checkQueries checks that a get that queries any quorum of any epoch now returns the current state
// of the chain, if it returns a result.
func (m *model) checkQueries(s *state) string {
	for e := 1; e <= s.last(); e++ {
		h := replies{config: uint8(s.config(e))}
		for i := range m.real {
			h.promise[i] = uint16(m.answer(i, s.cols[i].replica(), e))
		}
		for set := range subsets(h.promisers(), m.configs.at(int(h.config)).quorum) {
			for _, a := range m.get(h.only(set)) {
				if bad := m.checkResult(s, "query", m.highestChosen(s), a); bad != "" {
					return bad
				}
			}
		}
	}
	return ""
}

// get returns the result of a real get, if any. Here h.promise has the numbers of query replies.
func (m *model) get(h replies) []answer {
	return memoized(m.gets, h, func() (all []answer) {
		var heard []*paxos.Answer
		for _, id := range h.promise {
			heard = append(heard, m.answerWithTie(int(id), paxos.Holds))
		}
		if r, ok := m.runGet(m.configs.at(int(h.config)).Config, heard...); ok {
			all = append(all, answer{'g', r})
		}
		return all
	})
}
