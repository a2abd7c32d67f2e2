package txn

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var counters = map[string]string{"a": "0", "b": "0", "c": "0", "d": "0"}

// increments returns the plan that adds one to each of the keys that it has read.
func increments(keys ...paxos.Key) Plan {
	return func(entries []*paxos.Entry) (steps []Step, _ error) {
		for i, key := range keys {
			count, _ := strconv.Atoi(string(valueOf(entries[i])))
			steps = append(steps, set(key, paxos.Value(strconv.Itoa(count+1))))
		}
		return steps, nil
	}
}

// startRun starts a transaction, and returns once it is blocked.
func (n *labNode) startRun(ctx context.Context, reads []paxos.Key, plan Plan) *call {
	c := start(func() error { return n.Node.Run(ctx, n, reads, plan) })
	n.lab.waiting()
	return c
}

func (n *labNode) startIncrement(keys ...paxos.Key) *call {
	return n.startRun(n.ctx, keys, increments(keys...))
}

// finishInRounds delivers whole round trips until the calls have succeeded, and returns how many.
// No time passes, so no timer can have helped.
func (n *labNode) finishInRounds(calls ...*call) (roundTrips int) {
	n.lab.t.Helper()
	for ; slices.ContainsFunc(calls, func(c *call) bool { return !c.isDone() }); roundTrips++ {
		require.Less(n.lab.t, roundTrips, 1000, "no progress")
		n.lab.deliverRound(n)
	}
	for _, c := range calls {
		require.NoError(n.lab.t, c.err)
	}
	return roundTrips
}

// finishWithout runs a call to its end, delivers no operation on the given key, and returns the
// time that this took.
func (n *labNode) finishWithout(c *call, key paxos.Key) time.Duration {
	n.lab.t.Helper()
	passes := func(op *operation) bool { return n.owns(op) && op.request.Key != key }
	took := n.lab.deliverUntil(c.isDone, passes)
	require.NoError(n.lab.t, c.err)
	return took
}

func TestTransactionsOfOneNodeDoNotAbortEachOther(t *testing.T) {
	for name, values := range map[string]map[string]string{"existing keys": counters, "new keys": nil} {
		t.Run(name, func(t *testing.T) {
			inLab(t, values, func(l *lab) {
				n := l.newNode()
				var calls []*call
				for range 5 {
					for _, keys := range [][]paxos.Key{{"a", "b"}, {"b", "a"}, {"c", "b"}, {"d", "c"}, {"a", "d"}} {
						calls = append(calls, n.startIncrement(keys...))
					}
				}
				n.finishInRounds(calls...)
				require.Zero(t, n.stats.Aborts.Load())
				require.Equal(t, map[string]string{"a": "15", "b": "15", "c": "10", "d": "10"}, n.read("a", "b", "c", "d"))
				require.Empty(t, n.queues.byKey)
			})
		})
	}
}

func TestQueuedTransactionReadsNoKeyAgain(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n := l.newNode()
		n.read("a")
		require.Equal(t, 3*3, n.finishInRounds(n.startIncrement("a"), n.startIncrement("a"), n.startIncrement("a")))
	})
}

func TestKeyThatIsOnlyReadHasNoQueue(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n := l.newNode()
		n.read("a", "b", "c", "d")
		var calls []*call
		for _, key := range []paxos.Key{"b", "c", "d"} {
			calls = append(calls, n.startRun(n.ctx, []paxos.Key{key, "a"}, increments(key)))
		}
		require.Equal(t, 3, n.finishInRounds(calls...))
	})
}

// startWaiter starts a transaction that is next in the queue of "a", and the one that it waits for.
func (n *labNode) startWaiter(ctx context.Context, reads []paxos.Key, plan Plan) (first, waiter *call) {
	planned := make(chan struct{})
	waiter = n.startRun(ctx, reads, func(entries []*paxos.Entry) ([]Step, error) {
		<-planned
		return plan(entries)
	})
	first = n.startIncrement("a")
	close(planned)
	n.lab.waiting()
	return first, waiter
}

func TestWaiterDoesNotBlockItsOtherKeys(t *testing.T) {
	inLab(t, map[string]string{"a": "0", "A": "0"}, func(l *lab) {
		n := l.newNode()
		n.read("a", "A")
		first, waiter := n.startWaiter(n.ctx, []paxos.Key{"A", "a"}, increments("A", "a"))
		require.Zero(t, n.finishWithout(n.startIncrement("A"), "a"))
		n.finishInRounds(first, waiter)
		require.Zero(t, n.stats.Aborts.Load())
	})
}

func TestCanceledWaiterLeavesTheQueue(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n := l.newNode()
		n.read("a")
		ctx, cancel := context.WithCancel(n.ctx)
		first, waiter := n.startWaiter(ctx, []paxos.Key{"a"}, increments("a"))
		cancel()
		<-waiter.done
		require.Equal(t, context.Canceled, waiter.err)
		n.finishInRounds(first, n.startIncrement("a"))
		require.Equal(t, "2", n.read("a")["a"])
		require.Empty(t, n.queues.byKey)
	})
}

func TestBlockedPlanDelaysOthersOnlyBriefly(t *testing.T) {
	for blockedCall := 1; blockedCall <= 2; blockedCall++ {
		inLab(t, counters, func(l *lab) {
			n, plans, resume := l.newNode(), 0, make(chan struct{})
			n.read("a")
			first, slow := n.startWaiter(n.ctx, []paxos.Key{"a"}, func(entries []*paxos.Entry) ([]Step, error) {
				plans++
				if plans == blockedCall {
					<-resume
				}
				return increments("a")(entries)
			})
			n.finishInRounds(first)
			require.Equal(t, blockedCall, plans)
			require.Less(t, n.finishWithout(n.startIncrement("a"), ""), 2*maxPrepareTime)
			close(resume)
			require.NoError(t, n.finish(slow))
			require.Equal(t, "3", n.read("a")["a"])
		})
	}
}

func TestSlowPlanIsCalledOncePerAttempt(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n, plans := l.newNode(), 0
		require.NoError(t, n.do(func() error {
			return n.Node.Run(n.ctx, n, []paxos.Key{"a"}, func(entries []*paxos.Entry) ([]Step, error) {
				plans++
				time.Sleep(maxPrepareTime)
				if plans > optimisticAttempts {
					return increments("a")(entries)
				}
				return []Step{set("a", "outdated")}, n.commit(n.ctx, set("a", "10"))
			})
		}))
		require.Equal(t, []any{3, uint64(2), "11"}, []any{plans, n.stats.Aborts.Load(), n.read("a")["a"]})
	})
}

func TestPanicOfPlanLeavesTheQueue(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n, plans := l.newNode(), 0
		c := start(func() (err error) {
			defer func() { err = fmt.Errorf("%v", recover()) }()
			return n.Node.Run(n.ctx, n, []paxos.Key{"a"}, func([]*paxos.Entry) ([]Step, error) {
				plans++
				if plans == 2 {
					panic("second call")
				}
				return []Step{set("a", "outdated")}, n.commit(n.ctx, set("a", "1"))
			})
		})
		require.EqualError(t, n.finish(c), "second call")
		require.Zero(t, n.stats.Aborts.Load())
		require.Empty(t, n.queues.byKey)
	})
}

func TestForeignIntentDelaysOtherKeysOnlyBriefly(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n, other := l.newNode(), l.newNode()
		n.read("a", "b")
		first, waiter := n.startWaiter(n.ctx, []paxos.Key{"a", "b"}, increments("a", "b"))
		other.startCommit(decides, set("b", "foreign"))
		delete(n.learned, "b")
		n.finishInRounds(first)
		require.Less(t, n.finishWithout(n.startIncrement("a"), ""), 2*maxPrepareTime)
		require.False(t, waiter.isDone())
		require.NoError(t, n.finish(waiter))
		require.Equal(t, map[string]string{"a": "3", "b": "1"}, n.read("a", "b"))
	})
}

func TestPausedTransactionLeavesTheQueue(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n, backup := l.newNode(), l.newNode()
		backup.pause("backup")
		paused := n.startIncrement("a", "b")
		l.deliverUntil(func() bool { return n.stats.Aborts.Load() > 0 || n.waits.running.Load() > 0 }, n.owns)
		require.Zero(t, n.finishWithout(n.startIncrement("a"), ""))
		backup.resume("backup")
		require.NoError(t, n.finish(paused))
	})
}

// The keys are never free together, because their loops are a round trip apart.
func TestLoopsOnSingleKeysStarveNoWaiterForBoth(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n := l.newNode()
		n.read("a", "b")
		for _, key := range []paxos.Key{"a", "b"} {
			for range 3 {
				start(func() (err error) {
					for err == nil {
						err = n.Node.Run(n.ctx, n, []paxos.Key{key}, increments(key))
					}
					return err
				})
				l.waiting()
			}
			l.deliverRound(n)
		}
		require.Less(t, n.finishInRounds(n.startIncrement("a", "b")), 50)
		require.Zero(t, n.stats.Aborts.Load())
	})
}

func TestLoopsOnBothKeysStarveNoWaiterForOne(t *testing.T) {
	inLab(t, counters, func(l *lab) {
		n, keys := l.newNode(), []paxos.Key{"a", "b"}
		for range 3 {
			start(func() (err error) {
				for err == nil {
					err = n.Node.Run(n.ctx, n, keys, increments(keys...))
				}
				return err
			})
			l.waiting()
		}
		l.deliverRound(n)
		require.Less(t, n.finishInRounds(n.startIncrement("b")), 50)
	})
}
