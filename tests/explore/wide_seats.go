package explore

import (
	"math/bits"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/transfer"
)

// change emits the steps in which all members adopt the second configuration. A member that adopts
// it later could only receive more messages of the first epoch, which is the same as receiving them
// before the change.
func (m *wideModel) change(s *wideState, emit wideEmitter) {
	cfg := m.cfg(s.config)
	if cfg.Epoch > 1 || s.rounds == 0 {
		return
	}
	for _, kind := range m.run.Changes {
		next, keeps := nextWideConfig(cfg, kind)
		if m.run.Passes && next.Size != cfg.Size {
			next = cfg.Online(next)
		}
		for kept := range subsets(1<<len(cfg.Seats)-1, keeps) {
			n := *s
			n.config, n.members, n.pending = m.config(&next), [maxWideMembers]wideMember{}, [len(s.pending)]uint16{}
			members := n.members[:0]
			for i, x := range s.members {
				if kept>>i&1 == 1 {
					members = append(members, x)
				}
			}
			for i, seat := range next.Seats {
				if i >= len(members) {
					n.members[i] = wideMember{isNew: 1, acceptor: m.empty}
				}
				if next.MergeEpoch(seat.Node) > 0 && !next.KeepsVote(seat.Node) {
					n.members[i].merging = 1
				}
			}
			emit(&n, act(wideChange, int(kind), kept, 0), "")
		}
	}
}

// nextWideConfig returns the configuration that follows a change, and how many of the first members
// it keeps.
func nextWideConfig(cfg *paxos.Config, kind rune) (next paxos.Config, keeps int) {
	members := cfg.Members()
	last := len(members) - 1
	switch kind {
	case 'r':
		return cfg.Replace(members[last], wideID(last+1)), last
	case 'g':
		return cfg.Grow(), len(members)
	case 's':
		return cfg.Shrink(members[last]), last
	}
	keeps = len(members) - cfg.Size/2 // the fewest that intersect every quorum
	var restarted []paxos.NodeID
	for _, member := range members[keeps:] {
		restarted = append(restarted, paxos.NodeID{Name: member.Name, Incarnation: 2})
	}
	return cfg.Recover(members[:keeps], restarted, keeps), keeps
}

// merges emits the steps in which a member merges enough others to vote.
func (m *wideModel) merges(s *wideState, emit wideEmitter) {
	members := m.members(s)
	for i, x := range members {
		if x.merging == 0 || i > 0 && x == members[i-1] {
			continue
		}
		for sources := range 1 << len(members) {
			if sources>>i&1 == 1 || bits.OnesCount(uint(sources)) > m.run.Members/2+1 {
				continue
			}
			in := wideMergeInput{config: s.config, member: i}
			for j, source := range members {
				if (sources|1<<i)>>j&1 == 1 {
					in.members[j] = source
				}
			}
			if merged := m.merge(in); merged != 0 {
				n := *s
				n.members[i].acceptor, n.members[i].merging = merged, 0
				emit(&n, act(wideMerge, i, sources, 0), "")
			}
		}
	}
}

// wideMergeInput is a merge of one member. members has its state and those of its sources, and
// zeros for the others.
type wideMergeInput struct {
	config  uint16
	member  int
	members [maxWideMembers]wideMember
}

// merge runs a merge on a real replica, which decides how many sources it needs. It returns the
// state of the acceptor, or 0 if the member does not vote yet.
func (m *wideModel) merge(in wideMergeInput) uint16 {
	return memoized(m.merged, in, func() uint16 {
		cfg := m.cfg(in.config)
		self := cfg.Seats[in.member].Node
		r := machine.NewReplica(self, 1, m.run.Members, 1, timing)
		deliver := func(from paxos.NodeID, b paxos.Body) {
			r.Step(0, paxos.Envelope{From: from, To: self, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: b}, new(paxos.Output))
		}
		if in.members[in.member].isNew == 0 {
			deliver(self, paxos.ConfigChosen{Config: initialWideConfig(m.run.Members)})
			r.Acceptor.Restore(m.acceptors.at(int(in.members[in.member].acceptor)))
		}
		deliver(self, paxos.ConfigChosen{Config: cfg})
		var sources []transfer.Source
		for i, source := range in.members {
			switch {
			case source.acceptor == 0 || i == in.member:
			case m.run.Passes:
				sources = append(sources, transfer.Source{Node: cfg.Seats[i].Node})
			default:
				state := m.acceptors.at(int(source.acceptor)).State
				deliver(cfg.Seats[i].Node, paxos.MergeState{Next: paxos.Place{Slot: paxos.Slots}, Voting: source.merging == 0, States: []paxos.SlotState{state}})
			}
		}
		if len(sources) > 0 {
			m.mergeByPass(r, in, sources)
		}
		if !r.Member.Voting() {
			return 0
		}
		return m.intern(r.Acceptor)
	})
}

// mergeByPass runs a whole pass of the replica r.
func (m *wideModel) mergeByPass(r *machine.Replica, in wideMergeInput, sources []transfer.Source) {
	cfg := m.cfg(in.config)
	fetched := runPass(r, sources, func(e paxos.Envelope) []paxos.Envelope {
		source := in.members[slices.Index(cfg.Members(), e.To)]
		m.real.Restore(m.acceptors.at(int(source.acceptor)))
		e.From, e.To, e.Body = e.To, e.From, transfer.Serve(m.real, cfg, cfg.Epoch-paxos.Epoch(source.merging), e.Body)
		return []paxos.Envelope{e}
	})
	if fetched != nil {
		deliverToPass(r, *fetched)
	}
}
