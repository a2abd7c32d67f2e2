package explore

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// dropRuns returns the searches in which acceptors drop promises.
func dropRuns() []*Run {
	return []*Run{
		{Name: "drop-3", What: "three ballots of any operation; collects, dropped promises",
			Ballots: 3, Ops: "pgec", Collect: true, Drop: true, MinStates: 188000},
		{Name: "drop-retry", What: "a put, a put or a get, the put of ballot 1 again; collects, dropped promises",
			Ballots: 3, Ops: "p", OpsAt: map[int]string{2: "pg"}, Collect: true, Drop: true, MinStates: 56000,
			RetryOf: [maxBallots + 1]int{3: 1}},
		{Name: "drop-settle", What: "a put, a settle, a put or a get; collects, dropped promises",
			Ballots: 3, Ops: "pg", OpsAt: map[int]string{1: "p", 2: "s"}, Collect: true, Drop: true, MinStates: 107000},
		{Name: "drop-fast", What: "two ballots of any operation, puts fast or not; queries, collects, dropped promises",
			Ballots: 2, Ops: "pge", Read: true, Collect: true, Drop: true, MinStates: 53000, Fast: 0b110},
		{Name: "drop-replace", What: "one replace; two ballots of puts and gets; collects, dropped promises",
			Ballots: 2, Steps: []string{"r"}, Ops: "pg", Collect: true, Drop: true, MinStates: 344000},
	}
}

// drop emits the steps in which a node drops its promise, if it has no entry.
func (m *model) drop(s *state, emit emitter) {
	for i := range m.real {
		m.emitNodeStep(s, i, m.nodes.drop(i, s.cols[i].replica()), act(stDrop, i, 0, 0), emit)
	}
}

func (a *nodes) drop(i, id int) int {
	return int(a.memoize(i, id, inDrop, func() stepped {
		r := a.at(i, id)
		r.Acceptor.DropPromise(key, new(paxos.Output))
		return stepped{to: uint32(a.intern(i, r))}
	}).to)
}

// checkCollect emits a violation if a Collect for ballot b would delete a tombstone that was not
// chosen. A dropped promise leaves a floor, as a collected tombstone does, and the collector must
// distinguish the two.
func (m *model) checkCollect(s *state, b int, emit emitter) {
	f := m.fact(m.entry(s, b))
	if !f.tomb || m.tookEffect(s, f.rev) {
		return
	}
	for i := range m.real {
		n := *s
		m.move(&n, i, m.nodes.collect(i, s.cols[i].replica(), s.last(), b))
		if n.cols[i].replica() != s.cols[i].replica() {
			emit(&n, act(stCollect, i, b, 0), fmt.Sprintf("collect: %s is collected, though it was not chosen", f.name))
		}
	}
}
