package explore

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// swapKinds are the letters of Run.Ops for swaps and deletes.
const swapKinds = "wdWD"

// swapRuns returns the searches with swaps and deletes. All start with a live entry at ballot 1.
func swapRuns() []*Run {
	runs := []*Run{
		{Name: "swaps-4", What: "three ballots of swaps, deletes, puts and erasures; collects", MinStates: 115000,
			Ballots: 4, Ops: "wdWDpe", Collect: true},
		{Name: "swaps-read", What: "three ballots of swaps and gets; queries", Long: true, MinStates: 103000,
			Ballots: 4, Ops: "wWg", Read: true},
		{Name: "swaps-fast-3", What: "two ballots of swaps and deletes, fast or not; queries", MinStates: 60000,
			Ballots: 3, Ops: "wWd", Fast: 0b1100, Read: true},
		{Name: "swaps-fast-4", What: "three ballots of swaps and deletes, fast or not", Long: true, MinStates: 1025000,
			Ballots: 4, Ops: "wWd", Fast: 0b11100},
		{Name: "swap-retry", What: "a swap, any operation, that swap again; collects", MinStates: 23000,
			Ballots: 4, Ops: "wWdpe", OpsAt: map[int]string{2: "W", 4: "W"}, Collect: true, RetryOf: [maxBallots + 1]int{4: 2}},
		{Name: "swap-retry-deep", What: "a swap, two more, the first one again", CI: true, MinStates: 125000,
			Ballots: 5, Ops: "w", OpsAt: map[int]string{2: "W", 5: "W"}, RetryOf: [maxBallots + 1]int{5: 2}},
		{Name: "swap-retry-late", What: "two swaps of one rev, the second one again, a get", CI: true, MinStates: 114000,
			Ballots: 5, Ops: "W", OpsAt: map[int]string{5: "g"}, RetryOf: [maxBallots + 1]int{4: 3}},
		{Name: "delete-retry", What: "a delete, any operation, that delete again; collects", MinStates: 26000,
			Ballots: 4, Ops: "WDpg", OpsAt: map[int]string{2: "D", 4: "D"}, Collect: true, RetryOf: [maxBallots + 1]int{4: 2}},
		{Name: "swap-attempts", What: "a swap, any operation, that swap again on another node; collects", Elsewhere: true, MinStates: 30000,
			Ballots: 4, Ops: "wWdpe", OpsAt: map[int]string{2: "W", 4: "W"}, Collect: true, RetryOf: [maxBallots + 1]int{4: 2}},
		{Name: "swap-attempts-late", What: "two swaps of one rev, the second one again on another node, a get", Elsewhere: true, MinStates: 173000,
			Ballots: 5, Ops: "W", OpsAt: map[int]string{5: "g"}, RetryOf: [maxBallots + 1]int{4: 3}},
		{Name: "delete-attempts", What: "a delete, any operation, that delete again on another node; collects", Elsewhere: true, MinStates: 31000,
			Ballots: 4, Ops: "WDpg", OpsAt: map[int]string{2: "D", 4: "D"}, Collect: true, RetryOf: [maxBallots + 1]int{4: 2}},
		{Name: "swaps-replace", What: "one replace; two ballots of swaps and deletes", MinStates: 48000,
			Ballots: 3, Steps: []string{"r"}, Ops: "wWd"},
		{Name: "swaps-resize", What: "one step that grows or shrinks; two ballots of swaps and deletes", MinStates: 81000,
			Ballots: 3, Steps: []string{"gs"}, Ops: "wWd"},
	}
	for _, r := range runs {
		r.Live = true
	}
	return runs
}

// swapRequest returns the request of ballot b for one of swapKinds. Lowercase letters expect the
// rev that the round finds, whether or not it is chosen, and uppercase letters expect rev 1.
func swapRequest(kind byte, b int, inputs []input) paxos.Request {
	r := paxos.Request{Kind: paxos.Delete, Key: key, Rev: ballot(1)}
	if cur := current(inputs).Entry; cur != nil && kind >= 'a' {
		r.Rev = cur.Rev
	}
	if kind == 'w' || kind == 'W' {
		r.Kind, r.Value = paxos.Swap, value(b)
		r.Proposed = &paxos.Entry{Ties: []paxos.Tie{tie(1)}} // only a retry uses it
	}
	return r
}

// firstRequest returns the request of the write that ballot first starts and a later ballot
// retries.
func (r *Run) firstRequest(first int) paxos.Request {
	if ops := r.ops(first); strings.ContainsAny(ops, swapKinds) {
		return swapRequest(ops[0], first, nil)
	}
	return r.put(first)
}

// checkSwap checks a proposed entry: a swap or a delete creates one only over the live entry that
// it expects.
func checkSwap(t history, e *paxos.Entry) string {
	cur := current(t.inputs).Entry
	if e.Rev != ballot(t.b) || e.Lineage == nil || t.req.Swaps() && cur.Live() && cur.Rev == t.req.Rev && e.Prev == cur.Rev {
		return ""
	}
	return fmt.Sprintf("swap: P%d expects rev %d, and proposes %s over %s", t.b, number(t.req.Rev), origin(e), name(cur))
}

// wrote reports whether ballot b proposed an entry of its own write: a new value, or the tombstone
// of a delete.
func (m *model) wrote(s *state, b int) bool {
	f := m.fact(m.entry(s, b))
	return b != 0 && f.rev == b && (!f.tomb || f.swapped)
}

// applied reports whether the write of ballot b took effect at that ballot.
func (m *model) applied(s *state, b int) bool { return m.wrote(s, b) && m.tookEffect(s, b) }

// checkSwaps checks that the entry that a swap or a delete replaced has no other successor, and
// that none takes effect after it has reported the opposite.
func (m *model) checkSwaps(s *state) string {
	for b := 2; b <= m.run.Ballots; b++ {
		f := m.fact(m.entry(s, b))
		if !f.swapped || !m.applied(s, b) {
			continue
		}
		if s.denied(b) {
			return fmt.Sprintf("retry: %s took effect, but its operation reported that it did not", f.name)
		}
		for other := 2; other <= m.run.Ballots; other++ {
			if g := m.fact(m.entry(s, other)); other != b && g.rev == other && g.prev == f.prev && m.tookEffect(s, other) {
				return fmt.Sprintf("swap: both %s and %s replaced rev %d", f.name, g.name, f.prev)
			}
		}
	}
	return ""
}

// denies reports whether a is the result of a retried write that reports that it did not take
// effect.
func (a answer) denies() bool {
	return a.kind == 'r' && !a.result.Mine && !a.result.Sent && a.result.Kind != paxos.Indeterminate
}

// settles reports whether a is the result of a settle that is not blocked.
func (a answer) settles() bool { return a.kind == 's' && a.result.Kind != paxos.Damaged }
