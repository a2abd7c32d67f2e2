//go:build linux

package chaos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const s = int64(time.Second)

// Calls of the table, of key k at machine 0; times are in seconds.
func put(begin, end int64, value, got string, rev uint64) *call {
	return &call{key: "k", put: true, value: value, begin: begin * s, timeout: 5 * s,
		answer: answer{end: end * s, outcome: found, got: got, rev: paxos.Rev{Counter: rev}}}
}

func get(begin, end int64, got string, rev uint64) *call {
	c := put(begin, end, "", got, rev)
	c.put = false
	if got == "" {
		c.outcome = absent
	}
	return c
}

func with(c *call, change func(*call)) *call {
	change(c)
	return c
}

// The judge accepts good records, and says what is wrong with bad ones.
func TestCheckerDetectsBadRecords(t *testing.T) {
	const early, linear, wrong = "before a value below could be erased", "not linearizable", "a call failed though nothing was wrong"
	tied := func(p process) []*call {
		p.born = s
		return []*call{with(put(10, 11, "a", "a", 1), func(c *call) { c.tie = &p }), get(20, 21, "", 0)}
	}
	until := func(end int64) []*call {
		return []*call{with(put(10, 11, "a", "a", 1), func(c *call) { c.until = 30_000 }), get(end-1, end, "", 0)}
	}
	vain := func() []*call {
		return []*call{with(put(25, 30, "a", "", 0), func(c *call) { c.outcome, c.gaveUp = refused, true })}
	}
	// beside adds a successful call of another machine during the failed one.
	beside := func(key string, latency time.Duration) []*call {
		return append(vain(), with(get(26, 26, "", 0), func(c *call) { c.key, c.at, c.from, c.end = key, 1, 1, c.begin+int64(latency) }))
	}
	cut := func(a, b int, from, to int64) *disturbance {
		return &disturbance{a: a, b: b, from: from * s, to: to * s}
	}
	type cuts = []*disturbance
	for _, c := range []struct {
		name, finds  string // finds is "" for a good record
		disturbances cuts
		clocks       []clock
		calls        []*call
	}{
		{"a value that stays", "", nil, nil, []*call{put(1, 2, "a", "a", 1), get(3, 4, "a", 1), put(5, 6, "b", "a", 1)}},
		{"lost", early, nil, nil, []*call{put(1, 2, "a", "a", 1), get(3, 4, "", 0)}},
		{"another value over it", linear, nil, nil, []*call{put(1, 2, "a", "a", 1), put(3, 4, "b", "b", 2)}},
		{"one value for two", "one put took effect twice", nil, nil, []*call{put(1, 2, "a", "a", 1), get(3, 4, "a", 2)}},
		{"out of nowhere", "a value that nobody put", nil, nil, []*call{get(3, 4, "a", 2)}},
		{"seen before it was put", linear, nil, nil, []*call{get(1, 2, "a", 1), put(3, 4, "a", "a", 1)}},
		{"refused, and there", "a value that nobody put", nil, nil, []*call{with(put(1, 2, "a", "", 0), func(c *call) { c.outcome = refused }), get(3, 4, "a", 1)}},
		{"unknown, and there", "", nil, nil, []*call{with(put(1, 2, "a", "", 0), func(c *call) { c.outcome = unknown }), get(3, 4, "", 0), get(5, 6, "a", 1)}},

		{"erased with its process", "", nil, nil, tied(process{end: 15 * s, ended: 15 * s})},
		{"erased before its process", early, nil, nil, tied(process{end: 22 * s, ended: 22 * s})},
		{"erased while its process runs", early, nil, nil, tied(process{})},
		{"erased when its node was killed", "", cuts{cut(0, all, 12, 13)}, nil, tied(process{})},
		{"erased when another node was killed", early, cuts{cut(1, all, 12, 13)}, nil, tied(process{})},
		{"erased when its node was cut off", "", cuts{cut(1, 0, 12, 13)}, nil, tied(process{})},
		{"erased when others were cut off", early, cuts{cut(2, 1, 12, 13)}, nil, tied(process{})},
		{"erased after its deadline", "", nil, nil, until(31)},
		{"erased before its deadline", early, nil, nil, until(29)},
		{"erased before its deadline, with a clock ahead", "", nil, []clock{{1, 10 * s, 20 * s, 12 * s}}, until(19)},
		{"erased before its deadline, with a clock that was ahead", early, nil, []clock{{1, 10 * s, 17 * s, 12 * s}}, until(19)},
		{"erased before its deadline, with a clock behind", early, nil, []clock{{1, 10 * s, 0, -12 * s}}, until(19)},
		{"outlives its process", "a key outlives what it is tied to", nil, nil, append(tied(process{end: 15 * s, ended: 15 * s})[:1], get(40, 41, "a", 1))},
		{"outlives its process for a moment", "", nil, nil, append(tied(process{end: 15 * s, ended: 15 * s})[:1], get(25, 26, "a", 1))},
		{"outlives its deadline", "a key outlives what it is tied to", nil, nil, append(until(9)[:1], get(50, 51, "a", 1))},

		{"in time but for a pause", "", cuts{{a: 0, b: all, from: 3 * s, to: 12 * s, why: "pause"}}, nil, []*call{put(1, 12, "a", "a", 1)}},
		{"too late", "a call ended late", nil, nil, []*call{put(1, 12, "a", "a", 1)}},
		{"never", "a call without end", nil, nil, []*call{with(put(1, 0, "a", "", 0), func(c *call) { c.outcome = unknown })}},
		{"failed, and nothing was wrong", wrong, nil, nil, vain()},
		{"failed, and one was away", wrong, cuts{cut(2, all, 24, 29)}, nil, vain()},
		{"failed, and was away itself", "", cuts{cut(0, all, 22, 24)}, nil, vain()},
		{"failed, and two were away", "", cuts{cut(2, all, 24, 29), cut(1, 0, 29, 30)}, nil, vain()},
		{"failed, and two others were apart", "", cuts{cut(2, 1, 24, 29)}, nil, vain()},
		{"failed, and other keys were slow", "", nil, nil, beside("other", 300*time.Millisecond)},
		{"failed, and other keys were fast", wrong, nil, nil, beside("other", 200*time.Millisecond)},
		{"failed, and only its key was slow", wrong, nil, nil, beside("k", time.Second)},
		{"failed, and a call was slow by a fault", wrong, cuts{cut(1, all, 24, 29)}, nil, beside("other", time.Second)},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := record{calls: c.calls, disturbances: c.disturbances, clocks: c.clocks, nodes: 3, size: 3, healed: s}
			found, _, _ := r.judge(0)
			if c.finds == "" {
				require.Empty(t, found)
				return
			}
			require.NotEmpty(t, found)
			require.Contains(t, found[0], c.finds)
		})
	}
}

func TestCheckerAllowsLockLossOnlyAfterEnoughFaults(t *testing.T) {
	const spare = 3
	restart := func(machine int, at int64) *disturbance {
		return &disturbance{a: machine, b: all, from: at * s, to: at*s + s/10}
	}
	for name, c := range map[string]struct {
		disturbances []*disturbance
		allowed      bool
	}{
		"no fault":                       {nil, false},
		"its own node restarts":          {[]*disturbance{restart(spare, 21)}, true},
		"one member restarts twice":      {[]*disturbance{restart(1, 20), restart(1, 21)}, false},
		"two members restart in turn":    {[]*disturbance{restart(1, 20), restart(2, 21)}, true},
		"two members restart far apart":  {[]*disturbance{restart(1, 2), restart(2, 21)}, false},
		"two members are partitioned":    {[]*disturbance{{a: 2, b: 1, from: 20 * s, to: 21 * s}}, false},
		"the second restart comes later": {[]*disturbance{restart(1, 21), restart(2, 23)}, false},
	} {
		r := record{disturbances: c.disturbances, nodes: 4, size: 3}
		require.Equal(t, c.allowed, r.mayLoseLock(spare, 20*s, 22*s), name)
	}
}
