package explore

import (
	"flag"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// maxQuickStates is how many states a search may have among the quick tests.
const maxQuickStates = 30_000

var ballots = flag.Int("explore.ballots", 4, "search runs of up to so many ballots to the end")

// TestSearch searches every selected run completely.
func TestSearch(t *testing.T) {
	for _, r := range Runs() {
		if (r.Ballots > *ballots || r.Long && *ballots < 5) && !r.CI {
			continue
		}
		t.Run(r.Name, func(t *testing.T) {
			if r.MinStates > maxQuickStates {
				skipUnlessSelected(t)
			}
			requireSafe(t, r.What, search(newModel(r)), r.MinStates)
		})
	}
	for _, r := range WideRuns() {
		if r.Long && *ballots < 5 {
			continue
		}
		t.Run(r.Name, func(t *testing.T) {
			skipUnlessSelected(t)
			requireSafe(t, r.What, search(newWideModel(r)), r.MinStates)
		})
	}
}

// searchShares is the number of consecutive samples that cover the long searches.
const searchShares = 4

// skipUnlessSelected skips a long search among the quick tests, and outside the sample.
func skipUnlessSelected(t *testing.T) {
	parts.Long(t)
	if !parts.CurrentSample(t).Has(t.Name(), searchShares) {
		t.Skipf("skipped: not in this %s; run it with make check", parts.SampleEnv)
	}
}

func requireSafe(t *testing.T, what string, res Result, minStates int) {
	t.Logf("%s: %v", what, res)
	for _, l := range res.Trace {
		t.Log(l)
	}
	require.Empty(t, res.Violation)
	require.GreaterOrEqual(t, res.States, minStates, "the search has lost a part of what may happen")
}

// TestReaderLooksAtVotes: only the vote in an answer matters to a reader, so the search
// may leave out the rest. The reader passes the floor on to watches, but its answer stays
// the same.
func TestReaderLooksAtVotes(t *testing.T) {
	parts.Long(t)
	m := newModel(&Run{Ballots: 3, Ops: "pgec", Collect: true, Read: true})
	require.Empty(t, search(m).Violation)
	for id := 1; id < len(m.states.items); id++ {
		whole, vote := m.answer(0, id, 1), m.nodes.vote(id)
		for y := 1; y < len(m.answers.items); y++ {
			require.Equal(t, floorless(m.reading(whole, y)), floorless(m.reading(vote, y)))
		}
	}
}

func floorless(as []answer) []answer {
	as = slices.Clone(as)
	for i := range as {
		as[i].result.Floor = paxos.Ballot{}
	}
	return as
}

// TestThirdAnswer: if the answers of two acceptors do not decide a query, a third one
// decides it only as it would together with one of the two.
func TestThirdAnswer(t *testing.T) {
	parts.Long(t)
	m := newModel(&Run{Ballots: 3, Ops: "pge", Read: true})
	require.Empty(t, search(m).Violation)
	n := len(m.answers.items)
	settled := 0
	for x := 1; x < n; x++ {
		for y := 1; y < n; y++ {
			if len(m.reading(x, y)) > 0 {
				continue
			}
			for z := 1; z < n; z++ {
				r, ok := m.runGet(initialConfig(3), m.answerWithTie(x, 0), m.answerWithTie(y, 0), m.answerWithTie(z, 0))
				if !ok {
					continue
				}
				settled++
				a := answer{'g', r}.String()
				var pairs []string
				for _, p := range append(m.reading(x, z), m.reading(y, z)...) {
					pairs = append(pairs, p.String())
				}
				require.Contains(t, pairs, a)
			}
		}
	}
	require.NotZero(t, settled)
}

// TestCollectorIsConjunctive: the real collector collects at a ballot if each of three
// answers allows that by itself, and one of them holds the tombstone.
func TestCollectorIsConjunctive(t *testing.T) {
	parts.Long(t)
	m := newModel(&Run{Ballots: 3, Ops: "pgec", Collect: true})
	require.Empty(t, search(m).Violation)
	byAnswer := map[int]int{}
	for id := 1; id < len(m.states.items); id++ {
		byAnswer[m.answer(0, id, 1)] = m.collectableBallots(m.answer(0, id, 1))
	}
	collected := 0
	for x, bx := range byAnswer {
		for y, by := range byAnswer {
			for z, bz := range byAnswer {
				if !consistent(m.answers.at(x), m.answers.at(y), m.answers.at(z)) {
					continue
				}
				var three []paxos.Answer
				held := paxos.Ballot{}
				for _, id := range []int{x, y, z} {
					a := m.answers.at(id)
					three = append(three, a)
					if held.Less(a.Vote.Ballot) {
						held = a.Vote.Ballot
					}
				}
				want := !held.IsZero() && (bx&by&bz)>>(number(held)-1)&1 == 1
				at, ok := m.collects(three...)
				require.Equal(t, want, ok)
				if ok {
					require.Equal(t, held, at)
					collected++
				}
			}
		}
	}
	require.NotZero(t, collected)
}

// consistent says whether each ballot has only one entry.
func consistent(answers ...paxos.Answer) bool {
	at := map[paxos.Ballot]string{}
	for _, a := range answers {
		if e, ok := at[a.Vote.Ballot]; ok && e != a.Vote.Entry.String() {
			return false
		}
		at[a.Vote.Ballot] = a.Vote.Entry.String()
	}
	return true
}
