package explore

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// conditionalRuns returns the searches with a conditional put. All start with a tombstone.
func conditionalRuns() []*Run {
	return []*Run{
		{Name: "conditional", What: "a put, an erasure, then a conditional put, fast or not; collects",
			Ballots: 4, Ops: "p", OpsAt: map[int]string{3: "e"}, Conditional: 4, Fast: 0b10000,
			Tombstone: true, Collect: true, MinStates: 223000},
		{Name: "conditional-retry", What: "a collect, a conditional put, that put again, a get; collects",
			Ballots: 5, Ops: "p", OpsAt: map[int]string{2: "c", 5: "g"}, Conditional: 3,
			Tombstone: true, Collect: true, MinStates: 969000, RetryOf: [maxBallots + 1]int{4: 3}},
	}
}

// put returns the request of the put with a tie at ballot b.
func (r *Run) put(b int) paxos.Request {
	put := paxos.Request{Kind: paxos.Put, Key: key, Value: value(b), Ties: []paxos.Tie{tie(b)}}
	if b == r.Conditional {
		put.Follows = new(ballot(1))
	}
	return put
}

// checkConditional checks that no live entry was chosen below that of the conditional put. live has
// a bit for the rev of each chosen live entry.
func (m *model) checkConditional(live int) string {
	b := m.run.Conditional
	if b != 0 && live>>b&1 == 1 && live&(1<<b-1) != 0 {
		return fmt.Sprintf("conditional: L%d is chosen, although another entry has followed the tombstone that it names", b)
	}
	return ""
}
