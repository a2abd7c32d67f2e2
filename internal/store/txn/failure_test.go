package txn

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var initial = map[string]string{"a": "old", "b": "old", "leader": "me"}

var allKeys = []paxos.Key{"a", "b", "c", "d", "leader"}

// A scenario is a transaction on the initial values, and the values after its commit.
type scenario struct {
	steps func(*lab) []Step
	after map[string]string
}

var scenarios = map[string]scenario{
	"guarded write": {
		func(l *lab) []Step { return []Step{l.ifHeld("leader"), l.ifUnchanged("d"), set("a", "new")} },
		map[string]string{"a": "new", "b": "old", "leader": "me"},
	},
	"several writes": {
		func(l *lab) []Step {
			return []Step{l.ifHeld("leader"), l.ifUnchanged("d"), set("a", "new"), {Kind: Delete, Key: "b"}, {Kind: Create, Key: "c", Value: "new"}}
		},
		map[string]string{"a": "new", "c": "new", "leader": "me"},
	},
}

// A failure is what happens to the owner while some of its operations are in flight.
type failure struct {
	// step is the number of operations that have completed before.
	step int
	// isKilled: the node stops. Otherwise only the caller's context is canceled.
	isKilled bool
	// inFlight is when the operations in flight take effect: never, at once, or late, after the
	// recovery.
	inFlight string
	// bySweep: nobody reads the keys before the sweeps have finished.
	bySweep bool
}

func TestOwnerFailsAtEveryStep(t *testing.T) {
	for name, s := range scenarios {
		outcomes := map[bool]int{}
		for step, reached := 0, true; reached; step++ {
			for _, inFlight := range []string{"never", "at once", "late"} {
				for variant := range 4 {
					f := failure{step, variant&1 != 0, inFlight, variant&2 != 0}
					inLab(t, initial, func(l *lab) {
						var committed bool
						committed, reached = l.runFailure(s, f, fmt.Sprintf("%s: %+v", name, f))
						outcomes[committed]++
					})
				}
			}
		}
		require.Greater(t, outcomes[false], 60, name)
		require.Greater(t, outcomes[true], 20, name)
	}
}

// runFailure checks that the transaction takes effect wholly or not at all, as its result claims,
// and that nothing is left. reached is false if the transaction has finished before the failure.
func (l *lab) runFailure(s scenario, f failure, about string) (committed, reached bool) {
	t, owner, other := l.t, l.newNode(), l.newNode()
	ctx, cancel := context.WithCancel(owner.ctx)
	defer cancel()
	steps := s.steps(l)
	c := start(func() error { return owner.commit(ctx, steps...) })
	for range f.step {
		if waiting := l.waiting(); len(waiting) > 0 {
			l.deliver(waiting[0])
		}
	}
	inFlight := l.waiting()
	for _, op := range inFlight {
		l.drop(op)
		if f.inFlight == "at once" {
			l.execute(op)
		}
	}
	cancel()
	if f.isKilled {
		owner.kill()
	}
	l.deliverUntil(func() bool { return c.isDone() && len(l.waiting()) == 0 }, owner.owns)

	if f.bySweep {
		require.Less(t, other.sweepAll(), 10*time.Second, about)
	}
	values := map[string]string{}
	for _, key := range allKeys {
		began := time.Now()
		if value, found := other.read(key)[string(key)]; found {
			values[string(key)] = value
		}
		require.Less(t, time.Since(began), 500*time.Millisecond, about)
	}
	committed = values["a"] == "new"
	if committed {
		require.Equal(t, s.after, values, about)
		require.True(t, c.err == nil || errors.Is(c.err, status.ErrIndeterminate), "%s: committed, but failed with %v", about, c.err)
	} else {
		require.Equal(t, initial, values, about)
		require.Error(t, c.err, about)
	}

	if f.inFlight == "late" {
		for _, op := range inFlight {
			l.execute(op)
		}
	}
	if !f.isKilled { // the owner's next transaction must not commit a late intent
		require.NoError(t, owner.do(func() error { return owner.commit(owner.ctx, set("x", "1"), set("y", "1")) }), about)
	}
	other.sweepAll()
	require.Equal(t, values, other.read(allKeys...), about)
	return committed, len(inFlight) > 0
}
