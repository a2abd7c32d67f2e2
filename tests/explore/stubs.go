package explore

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Any promise may have a stub instead of its live entry. That adds no state to the search, because
// checkStubs shows for each decision that the proposer either acts as it does with the values, or
// abandons its ballot, which it may always do.

func stubRuns() []*Run {
	return []*Run{
		{Name: "stubs", What: "two ballots of any operation on a live entry, fast or not, with stubs",
			Ballots: 3, Live: true, Ops: "pgecwWd", Fast: 0b1100, Stubs: true, MinStates: 11000},
		{Name: "stubs-retry", What: "a swap, another or a put, the first one again, with stubs",
			Ballots: 4, Live: true, Ops: "wp", OpsAt: map[int]string{2: "W", 4: "W"}, RetryOf: [maxBallots + 1]int{4: 2}, Stubs: true, MinStates: 7000},
		{Name: "stubs-attempts", What: "a put, another or an erasure, the first one again on another node, with stubs",
			Ballots: 3, Ops: "p", OpsAt: map[int]string{2: "pe"}, RetryOf: [maxBallots + 1]int{3: 1}, Elsewhere: true, Stubs: true, MinStates: 4000},
	}
}

// checkStubs replays a history with stubs in each subset of its promises, and returns a violation,
// or "".
func (m *model) checkStubs(t history) string {
	if !m.run.Stubs {
		return ""
	}
	var live []int
	for i, w := range t.inputs {
		if p, ok := w.body.(paxos.Promise); ok && p.Vote.Entry.Live() {
			live = append(live, i)
		}
	}
	want := m.reactionTo(t)
	for set := 1; set < 1<<len(live); set++ {
		stubbed := t.with()
		for bit, i := range live {
			if p := t.inputs[i].body.(paxos.Promise); set>>bit&1 == 1 {
				p.Vote.Entry = p.Vote.Entry.Stub()
				stubbed.inputs[i].body = p
			}
		}
		got := m.reactionTo(stubbed)
		abandons := got.hasNextRound && got.accept == nil && got.results == nil && reflect.DeepEqual(got.fast, want.fast)
		if !abandons && !reflect.DeepEqual(got, want) {
			return fmt.Sprintf("stub: P%d decides otherwise without the values", t.b)
		}
	}
	return ""
}

// reaction is what a proposer has proposed and returned.
type reaction struct {
	fast, accept *paxos.Entry
	results      []paxos.Result
	hasNextRound bool
}

func (m *model) reactionTo(t history) (r reaction) {
	d := m.play(t)
	for _, e := range d.out.Messages {
		switch x := e.Body.(type) {
		case paxos.Prepare:
			r.hasNextRound = r.hasNextRound || x.Ballot != ballot(t.b)
			if x.Entry != nil {
				r.fast = x.Entry
			}
		case paxos.Accept:
			r.accept = x.Entry
		}
	}
	r.results = slices.Clone(d.out.Results)
	return r
}
