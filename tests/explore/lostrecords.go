package explore

import "github.com/paxoskv/paxoskv/internal/paxos"

// The first member may stop at any time, and continue under its next ID with any part of its state:
// no record or any vote that it has ever cast, with or without its promise and its floor. The next
// configuration gives that ID its seat. The simulator covers when it takes that ID.

// The indexes of that member and of its next ID.
const damagedNode, rejoinedNode = 0, 3

func lostRecordRuns() []*Run {
	deleteFirst := map[int]string{2: "D"}
	runs := []*Run{
		{Name: "rejoin-collect", What: "a member rejoins without some records; an entry, a delete, a get, collects",
			Ballots: 3, Live: true, TiesHold: true, Ops: "g", OpsAt: deleteFirst, Passes: "m", Collect: true, MinStates: 69000},
		{Name: "rejoin-full", What: "the same with a full merge",
			Ballots: 3, Live: true, TiesHold: true, Ops: "g", OpsAt: deleteFirst, Collect: true, MinStates: 45000},
		{Name: "rejoin-puts", What: "a member rejoins without some records; two ballots of puts",
			Ballots: 2, Ops: "n", Passes: "m", MinStates: 17000},
		{Name: "rejoin-3", What: "a member rejoins without some records; an entry, two puts, gets or erasures, collects", Long: true,
			Ballots: 3, Live: true, Ops: "pg", Passes: "mr", Collect: true, MinStates: 550000},
		{Name: "rejoin-lost", What: "a member rejoins without some records; lost values, an entry, a get or a swap",
			Ballots: 2, Live: true, Ops: "gW", Passes: "m", LoseValues: true, MinStates: 17000},
	}
	for _, r := range runs {
		r.Steps, r.LoseRecords = []string{"r"}, true
	}
	return runs
}

// loseRecords emits the steps in which the member rejoins. The returned emitter omits the steps of
// the ID that is not running, and a configuration that precedes the new ID.
func (m *model) loseRecords(s *state, emit emitter) emitter {
	stopped, hasRejoined := rejoinedNode, m.states.items[s.cols[rejoinedNode].replica()].Config.Epoch > 0
	if hasRejoined {
		stopped = damagedNode
	} else {
		m.rejoin(s, emit)
	}
	return func(n *state, a action, bad string) {
		if n.cols[stopped].replica() == s.cols[stopped].replica() && (hasRejoined || n.last() == 1) {
			emit(n, a, bad)
		}
	}
}

// The parts of a state, other than its vote, that a rejoin may keep.
const (
	keepsPromise = 1 << iota
	keepsFloor
	keptParts
)

func (m *model) rejoin(s *state, emit emitter) {
	old := &s.cols[damagedNode]
	for b := 0; b <= m.run.Ballots; b++ {
		if b > 0 && old.votedFor(b) == 0 {
			continue
		}
		for kept := range keptParts {
			n := *s
			n.cols[damagedNode].setReplica(s.cols[rejoinedNode].replica())
			m.move(&n, rejoinedNode, m.rejoined(old.replica(), b, m.entry(s, b), kept))
			emit(&n, act(stRejoin, damagedNode, b, kept), "")
		}
	}
}

// rejoined returns the state of the new ID: that of the old one, with its vote for an entry at
// ballot b, or with none if b is 0.
func (a *nodes) rejoined(id, b, entry, kept int) int {
	return int(a.memoize(rejoinedNode, id, inRejoin|kept<<20|b<<16|entry, func() stepped {
		s := a.states.at(id).ReplicaSnapshot
		slot, record := &s.Keys.State, paxos.KeyRecord{Key: key, Promised: ballot(b)}
		if b > 0 {
			record.Held = paxos.Held{Ballot: ballot(b), Entry: a.entries.at(entry), Epoch: 1, Own: true}
		}
		if kept&keepsPromise != 0 && len(slot.Records) > 0 {
			record.Promised = paxos.MaxBallot(record.Promised, slot.Records[0].Promised)
		}
		if kept&keepsFloor == 0 {
			slot.Floor, slot.Collected = paxos.Ballot{}, paxos.Ballot{}
		}
		slot.Records, s.Done = nil, 0
		if !record.Promised.IsZero() {
			slot.Records = []paxos.KeyRecord{record}
		}
		a.real[rejoinedNode].Restore(s)
		a.fetches[rejoinedNode] = nil
		return stepped{to: uint32(a.intern(rejoinedNode, a.real[rejoinedNode]))}
	}).to)
}
