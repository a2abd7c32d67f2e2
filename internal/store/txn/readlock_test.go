package txn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func numberedKeys(n int) (keys []paxos.Key, values map[string]string) {
	values = map[string]string{}
	for i := range n {
		key := fmt.Sprintf("k%03d", i)
		keys, values[key] = append(keys, paxos.Key(key)), "old"
	}
	return keys, values
}

func setAll(keys []paxos.Key) (steps []Step) {
	for _, key := range keys {
		steps = append(steps, set(key, "new"))
	}
	return steps
}

// overwrite changes a key as a plain write does, unless it is locked.
func (l *lab) overwrite(key paxos.Key) {
	if cur := l.entries[key]; !cur.IsIntent() {
		l.apply(paxos.Request{Kind: paxos.Swap, Key: key, Rev: revOf(cur), Value: valueOf(cur)})
	}
}

// lockOrUnlock creates a key or releases it. A release does not wait for an intent.
func (l *lab) lockOrUnlock(key paxos.Key) {
	holder := []paxos.Tie{{Kind: paxos.TieNode, Node: "holder"}}
	switch cur := l.entries[key]; {
	case cur == nil:
		l.apply(paxos.Request{Kind: paxos.Put, Key: key, Value: "held", Ties: holder})
	case !cur.IsIntent() || slices.Equal(cur.Ties, holder):
		l.release(key)
	}
}

// A third of the keys change in each round trip, and their writers take no turns.
func TestAttemptsDoNotGrowWithKeys(t *testing.T) {
	for _, writer := range []struct {
		write     func(*lab, paxos.Key)
		maxAborts uint64
	}{{(*lab).overwrite, optimisticAttempts}, {(*lab).lockOrUnlock, 10}} {
		for _, size := range []int{2, 16, MaxSteps} {
			keys, values := numberedKeys(size)
			for _, tx := range []struct{ reads, writes []paxos.Key }{{keys, nil}, {keys, keys}, {keys, keys[:1]}, {nil, keys}} {
				inLab(t, values, func(l *lab) {
					n, random := l.newNode(), rand.New(rand.NewPCG(1, 2))
					n.maxBytes = MaxBytes
					c := n.startPlan(tx.reads, func() ([]Step, error) { return setAll(tx.writes), nil })
					for roundTrips := 0; !c.isDone(); roundTrips++ {
						require.Less(t, roundTrips, 500, "the transaction is starved")
						l.deliverRound(n)
						for _, key := range keys {
							if random.IntN(3) == 0 {
								writer.write(l, key)
							}
						}
						time.Sleep(20 * time.Millisecond)
					}
					require.NoError(t, c.err)
					require.LessOrEqual(t, n.stats.Aborts.Load(), writer.maxAborts, "the transaction is starved")
					l.requireUnlocked(keys...)
				})
			}
		}
	}
}

func (l *lab) requireUnlocked(keys ...paxos.Key) {
	l.t.Helper()
	for _, key := range keys {
		require.False(l.t, l.entries[key].IsIntent(), "%s is still locked", key)
	}
}

func (n *labNode) startPlan(reads []paxos.Key, plan func() ([]Step, error)) *call {
	return start(func() (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = p.(error)
			}
		}()
		return n.Node.Run(n.ctx, n, reads, func([]*paxos.Entry) ([]Step, error) { return plan() })
	})
}

// startPessimistic starts a transaction, and lets its optimistic attempts fail on the first key.
// Only later attempts call plan.
func (n *labNode) startPessimistic(reads []paxos.Key, plan func() ([]Step, error)) *call {
	isPessimistic := func() bool { return n.stats.Aborts.Load() >= optimisticAttempts }
	c := n.startPlan(reads, func() ([]Step, error) {
		if isPessimistic() {
			return plan()
		}
		return nil, nil
	})
	for !isPessimistic() {
		n.lab.deliverRound(n)
		n.lab.overwrite(reads[0])
	}
	return c
}

func TestReadLocksChangeNoValue(t *testing.T) {
	errPlan := errors.New("refused by the plan")
	for _, tx := range []struct {
		plan  func() ([]Step, error)
		err   error
		wrote map[string]string
	}{
		{func() ([]Step, error) { return nil, nil }, nil, initial},
		{func() ([]Step, error) { return nil, errPlan }, errPlan, initial},
		{func() ([]Step, error) { panic(errPlan) }, errPlan, initial},
		{func() ([]Step, error) { return setAll([]paxos.Key{"a", "c"}), nil }, nil,
			map[string]string{"a": "new", "b": "old", "c": "new", "leader": "me"}},
	} {
		inLab(t, initial, func(l *lab) {
			n := l.newNode()
			require.Equal(t, tx.err, n.finish(n.startPessimistic(allKeys, tx.plan)))
			l.requireUnlocked(allKeys...)
			require.Equal(t, tx.wrote, n.read(allKeys...))
		})
	}
}

func TestPessimisticOwnerIsKilledAtEveryStep(t *testing.T) {
	after := map[string]string{"a": "new", "b": "old", "c": "new", "leader": "me"}
	for step, isDone := 0, false; !isDone; step++ {
		inLab(t, initial, func(l *lab) {
			owner, other := l.newNode(), l.newNode()
			c := owner.startPessimistic(allKeys, func() ([]Step, error) { return setAll([]paxos.Key{"a", "c"}), nil })
			for i := 0; i < step && len(l.waiting()) > 0; i++ {
				l.deliver(l.waiting()[0])
			}
			l.waiting()
			isDone = c.isDone()
			owner.kill()
			values := other.read(allKeys...)
			require.Contains(t, []map[string]string{initial, after}, values, "step %d", step)
			other.sweepAll()
			require.Equal(t, values, other.read(allKeys...), "step %d", step)
		})
	}
}

func TestPlanCanReadItsLockedKeys(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n := l.newNode()
		c := n.startPessimistic(allKeys, func() ([]Step, error) {
			e, err := n.get(n.ctx, "leader")
			return []Step{set("a", valueOf(e))}, err
		})
		require.Zero(t, l.deliverUntil(c.isDone, n.owns), "the get has waited")
		require.Equal(t, "me", n.read("a")["a"])
	})
}

func TestPermanentAndIdleLargeValuesAreNotLocked(t *testing.T) {
	inLab(t, map[string]string{"a": "old", "large": strings.Repeat("x", maxCheapLockBytes+1)}, func(l *lab) {
		permanent, large := l.apply(paxos.Request{Kind: paxos.Put, Key: "p", Value: "v"}).Entry, l.entries["large"]
		n := l.newNode()
		c := n.startPessimistic([]paxos.Key{"a", "large", "p"}, func() ([]Step, error) { return nil, nil })
		require.NoError(t, n.finish(c))
		require.Same(t, permanent, l.entries["p"])
		require.Same(t, large, l.entries["large"])
	})
}

func TestOlderTransactionTakesReadLockOfYounger(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		keys, older, younger := []paxos.Key{"a", "b"}, l.newNode(), l.newNode()
		younger.skew = time.Millisecond
		first := older.startPessimistic(keys, func() ([]Step, error) { return setAll(keys), nil })
		second := younger.startPessimistic(keys, func() ([]Step, error) { return []Step{set("a", "last")}, nil })
		l.deliverRound(older)
		l.deliverRound(younger)
		l.deliverUntil(func() bool { return len(l.intents()) == 2 }, func(op *operation) bool {
			return older.owns(op) == (op.request.Key == "a")
		})
		l.deliverRound(younger)
		require.Zero(t, l.deliverUntil(first.isDone, func(*operation) bool { return true }), "the older one has waited")
		require.NoError(t, errors.Join(first.err, younger.finish(second)))
		require.Equal(t, map[string]string{"a": "last", "b": "new"}, older.read(keys...))
	})
}

func TestLostReadLockIsTakenAgain(t *testing.T) {
	inLab(t, map[string]string{"a": "1", "b": "2"}, func(l *lab) {
		n, other := l.newNode(), l.newNode()
		var locked []*paxos.Entry
		c := n.startPessimistic([]paxos.Key{"a", "b"}, func() ([]Step, error) {
			all := l.intents()
			locked = []*paxos.Entry{behindReadLock("a", all["a"]), behindReadLock("b", all["b"])}
			return nil, nil
		})
		l.deliverUntil(func() bool { return l.entries["a"].IsIntent() }, n.owns)
		l.release("a")
		require.NoError(t, other.do(func() error { return other.commit(other.ctx, set("a", "2"), set("b", "1")) }))
		require.NoError(t, n.finish(c))
		require.Equal(t, []paxos.Value{"2", "1"}, []paxos.Value{valueOf(locked[0]), valueOf(locked[1])})
	})
}

func TestPlanThatOutlastsItsLocksCommitsOnIdleKeys(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n, member := l.newNode(), l.newNode()
		c := n.startPessimistic(allKeys, func() ([]Step, error) {
			time.Sleep(3 * maxPatience.duration())
			return []Step{set("a", "new")}, nil
		})
		l.deliverUntil(func() bool {
			member.Sweep(member, l.intents())
			return c.isDone() || n.stats.Aborts.Load() > optimisticAttempts+1
		}, func(*operation) bool { return true })
		require.True(t, c.isDone())
		require.NoError(t, c.err)
	})
}

func TestReadLockWaitsForCommittedWrite(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n, writer := l.newNode(), l.newNode()
		c := n.startPessimistic([]paxos.Key{"a", "b"}, func() ([]Step, error) { return nil, nil })
		l.deliverRound(n)
		resolvesB := func(r paxos.Request) bool { return r.Key == "b" && decides(r) }
		writer.startCommit(resolvesB, set("a", "new"), set("b", "new"))
		require.NoError(t, n.finish(c))
		require.Equal(t, map[string]string{"a": "new", "b": "new"}, n.read("a", "b"))
	})
}
