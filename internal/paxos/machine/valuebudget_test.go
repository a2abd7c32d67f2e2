package machine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// largeBytes is the length of a value that needs a share of paxos.Timing.FoundBytes.
	largeBytes = 10_000
	// budgetedRounds is the number of rounds with such a value that fit the budget of a budgetLab.
	budgetedRounds = 2
)

func largeValue(key paxos.Key) paxos.Value { return paxos.Value(fmt.Sprintf("%-*s", largeBytes, key)) }

// budgetLab returns the members a, b and c and a spare, all with a small budget.
func budgetLab(t *testing.T, cacheBytes int) *valueLab {
	l := newValueLab(t, cacheBytes, 3)
	l.foundBytes = budgetedRounds * 3 * largeBytes
	l.add("a", "b", "c")
	l.add("spare")
	return l
}

// storeLarge stores 20 mutable keys with large values, and returns their revs.
func (l *valueLab) storeLarge() map[paxos.Key]paxos.Rev {
	revs := map[paxos.Key]paxos.Rev{}
	for i := range 20 {
		key := paxos.Key(fmt.Sprint("k", i))
		revs[key] = l.op("a", paxos.Request{Kind: paxos.Put, Key: key, Value: largeValue(key), Ties: []paxos.Tie{paxos.Mutable}}).Entry.Rev
	}
	return revs
}

// mostKeysInFlight delivers all messages, and returns for how many keys at most there were matching
// ones at a time.
func (l *valueLab) mostKeysInFlight(matches func(paxos.Body) bool) (most int) {
	for len(l.Queue) > 0 {
		keys := map[paxos.Key]bool{}
		for _, e := range l.Queue {
			if key, _ := paxos.KeyOf(e.Body); matches(e.Body) {
				keys[key] = true
			}
		}
		most = max(most, len(keys))
		next := l.Queue[0]
		l.Queue = l.Queue[1:]
		l.Deliver(next)
	}
	return most
}

// Member b has missed the values, and c is down, so each operation has to re-accept one.
func TestRepairsStayWithinTheValueBudget(t *testing.T) {
	for name, request := range map[string]paxos.Request{
		"get":               {Kind: paxos.Get},
		"get without value": {Kind: paxos.Get, WithoutValue: true},
		"put":               {Kind: paxos.Put, Value: "v"},
		"outdated delete":   {Kind: paxos.Delete, Rev: paxos.Rev{Counter: 1}, WithoutValue: true},
		"settle":            {Kind: paxos.Settle},
		"reaccept":          {Kind: paxos.Reaccept},
	} {
		for _, via := range []string{"a", "spare"} {
			t.Run(name+" via "+via, func(t *testing.T) {
				l := budgetLab(t, noCache)
				l.Route = func(e paxos.Envelope) bool { return e.To.Name != "b" }
				revs := l.storeLarge()
				l.Route = func(e paxos.Envelope) bool { return e.To.Name != "c" }
				ops := map[paxos.Key]paxos.OpID{}
				for i := range len(revs) {
					request.Key = paxos.Key(fmt.Sprint("k", i))
					ops[request.Key] = l.Begin(l.Nodes[via], request)
				}
				most := 0
				for range 200 {
					most = max(most, l.mostKeysInFlight(func(m paxos.Body) bool { _, is := m.(paxos.Accept); return is }))
					l.Now += l.TickInterval
					l.Tick(l.Nodes[via])
				}
				require.Equal(t, budgetedRounds, most)
				for key, op := range ops {
					require.Contains(t, l.Results, op)
					require.Equal(t, largeValue(key), l.votes["b"][key].Value)
				}
			})
		}
	}
}

func TestValuesAreRequestedWithinTheBudget(t *testing.T) {
	for name, c := range map[string]struct {
		request paxos.Request
		most    int
	}{
		"settle":       {paxos.Request{Kind: paxos.Settle}, budgetedRounds},
		"get":          {paxos.Request{Kind: paxos.Get}, 3 * budgetedRounds}, // only the local member supplies the value
		"admitted get": {paxos.Request{Kind: paxos.Get, CountsLocalValue: true}, 20},
	} {
		t.Run(name, func(t *testing.T) {
			l := budgetLab(t, noCache)
			revs := l.storeLarge()
			before := len(l.Results)
			for i := range len(revs) {
				c.request.Key = paxos.Key(fmt.Sprint("k", i))
				l.Begin(l.Nodes["a"], c.request)
			}
			require.Equal(t, c.most, l.mostKeysInFlight(func(m paxos.Body) bool {
				switch m.(type) {
				case paxos.Prepare, paxos.Query:
					return true
				}
				return false
			}))
			require.Len(t, l.Results, before+len(revs))
		})
	}
}

// A share that outlived its request would block the queue permanently, because one value fills the
// budget here.
func TestEveryOperationEndsWithAFullValueBudget(t *testing.T) {
	kinds := []paxos.Kind{paxos.Get, paxos.Get, paxos.Put, paxos.Swap, paxos.Delete, paxos.Release, paxos.Settle}
	for seed := range uint64(30) {
		random, names := rand.New(rand.NewPCG(seed, 0)), []string{"a", "b", "c", "d", "e"}
		l := newValueLab(t, []int{noCache, 1 << 20}[random.IntN(2)], 3+2*random.IntN(2))
		l.foundBytes = 1
		l.add(names...)
		l.storeLarge()
		l.Route = func(paxos.Envelope) bool { return random.IntN(5) > 0 }
		var ops []paxos.OpID
		for range 100 {
			n, key := l.Nodes[names[random.IntN(len(names))]], paxos.Key(fmt.Sprint("k", random.IntN(6)))
			r := paxos.Request{Kind: kinds[random.IntN(len(kinds))], Key: key, WithoutValue: random.IntN(2) == 0}
			if e := l.votes["a"][key]; e != nil && r.Kind != paxos.Put && r.Kind != paxos.Get {
				r.Rev = e.Rev
			}
			if r.Kind == paxos.Put || r.Kind == paxos.Swap {
				r.Value, r.Ties = largeValue(key), []paxos.Tie{paxos.Mutable}
			}
			op := l.Begin(n, r)
			if random.IntN(4) == 0 {
				l.Run(10)
			}
			if random.IntN(4) == 0 {
				l.Input(n, func(out *paxos.Output) { n.Cancel(l.Now, op, out) })
			} else {
				ops = append(ops, op)
			}
		}
		l.Route = nil
		l.Run(10_000)
		for _, name := range names {
			ops = append(ops, l.Begin(l.Nodes[name], getRequest("k19")))
		}
		l.Run(1000)
		for _, op := range ops {
			require.Contains(t, l.Results, op, "seed %d", seed)
		}
	}
}
