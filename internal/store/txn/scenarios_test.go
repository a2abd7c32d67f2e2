package txn

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

func TestFormerHolderCannotWrite(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, successor := l.newNode(), l.newNode()
		c := owner.startCommit(locks("a"), set("a", "late"), l.ifHeld("leader"))
		l.release("leader")
		require.Equal(t, "old", successor.read("a")["a"])
		require.Equal(t, &ConditionError{Step: 1, Err: status.ErrErased}, owner.finish(c))
		require.Equal(t, "old", successor.read("a")["a"])
		require.Equal(t, []uint64{0, 1, 1}, []uint64{owner.stats.Commits.Load(), owner.stats.Conflicts.Load(), owner.stats.Aborts.Load()})
	})
}

func TestErasedIntentAborts(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		c := owner.startCommit(locks("b"), l.ifUnchanged("a"), set("a", "new"), set("b", "new"))
		l.release("a")
		require.Equal(t, map[string]string{"b": "old"}, reader.read("a", "b"))
		require.ErrorIs(t, owner.finish(c), status.ErrNotFound)
		require.Equal(t, map[string]string{"b": "old"}, reader.read("a", "b"))
	})
}

// Each condition holds when it is validated, but the two never hold together after the reader has
// seen the old value.
func TestAbsentKeyIsLocked(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, other := l.newNode(), l.newNode()
		c := owner.startCommit(locks("a"), l.ifHeld("leader"), l.ifUnchanged("d"), set("a", "new"))
		require.NoError(t, other.do(func() error {
			_, err := other.run(other.ctx, other, paxos.Request{Kind: paxos.Put, Key: "d", Value: "here"})
			return err
		}))
		require.Equal(t, "old", other.read("a")["a"])
		l.deliverUntil(func() bool { return l.entries["a"].IsIntent() }, owner.owns)
		for _, op := range l.waiting() {
			if op.request.Key == "leader" {
				l.deliver(op)
			}
		}
		l.release("leader")
		l.release("d")
		require.ErrorIs(t, owner.finish(c), status.ErrErased)
	})
}

func TestReaderWaitsForDecisionInsteadOfReturningOldValue(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		resolvesB := func(r paxos.Request) bool { return r.Key == "b" && decides(r) }
		owner.startCommit(resolvesB, set("a", "new"), set("b", "new"))
		require.Equal(t, map[string]string{"a": "new", "b": "new"}, reader.read("a", "b"))
	})
}

func TestAbortedOwnerRepeatsAlthoughItsKeysHaveNewRevs(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		c := owner.startCommit(decides, l.ifUnchanged("a"), l.ifUnchanged("b"), set("a", "new"), set("b", "new"))
		require.Equal(t, "old", reader.read("a")["a"])
		l.deliver(l.waiting()[0])
		require.Equal(t, "old", reader.read("b")["b"], "the abort has deleted the record")
		require.NoError(t, owner.finish(c))
		require.Equal(t, map[string]string{"a": "new", "b": "new"}, reader.read("a", "b"))
	})
}

func TestWriteAfterAbortStillFailsTheCondition(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, other := l.newNode(), l.newNode()
		c := owner.startCommit(decides, l.ifUnchanged("a"), set("a", "new"))
		require.NoError(t, other.do(func() error { return other.commit(other.ctx, set("a", "old")) }))
		require.ErrorIs(t, owner.finish(c), status.ErrChanged)
	})
}

func TestImpatientReadersAbortFailedOwner(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		owner.startCommit(decides, set("a", "new"))
		began := time.Now()
		for err := errKilled; err != nil; {
			ctx, cancel := context.WithTimeout(reader.ctx, 20*time.Millisecond)
			err = reader.do(func() error {
				_, err := reader.get(ctx, "a")
				return err
			})
			cancel()
			require.Less(t, time.Since(began), 500*time.Millisecond)
		}
	})
}

func TestSlowOwnerFinishesAlthoughReadersAbortIt(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		c := start(func() error { return owner.commit(owner.ctx, set("a", "new"), set("b", "new")) })
		start(func() (err error) {
			for err == nil {
				time.Sleep(10 * time.Millisecond)
				_, err = reader.get(reader.ctx, "a")
			}
			return err
		})
		for roundTrips := 0; !c.isDone(); roundTrips++ {
			require.Less(t, roundTrips, 40)
			next := time.Now().Add(600 * time.Millisecond)
			l.deliverUntil(func() bool { return time.Now().After(next) }, reader.owns)
			l.deliverRound(owner)
		}
		require.NoError(t, c.err)
		require.Greater(t, owner.stats.Aborts.Load(), uint64(1))
	})
}

// deliverRound delivers the operations that a node has in flight, as one round trip.
func (l *lab) deliverRound(n *labNode) {
	for _, op := range l.waiting() {
		if n.owns(op) {
			l.deliver(op)
		}
	}
	l.waiting()
}

func TestRoundTrips(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n := l.newNode()
		count := func(steps ...Step) (roundTrips int) {
			c := start(func() error { return n.commit(n.ctx, steps...) })
			for ; !c.isDone(); roundTrips++ {
				l.deliverRound(n)
			}
			require.NoError(t, c.err)
			return roundTrips
		}
		require.Equal(t, 4, count(l.ifHeld("leader"), set("a", "1")), "a guarded write on keys that the node does not know")
		require.Equal(t, 3, count(l.ifHeld("leader"), set("a", "2")))
		require.Equal(t, 6, count(set("a", "3"), set("b", "3")), "several writes, with a new record")
		require.Equal(t, 4, count(l.ifHeld("leader"), set("a", "4"), set("b", "4")))
		require.Equal(t, 1, count(l.ifUnchanged("a"), l.ifUnchanged("b")))
	})
}

// The other node's operations arrive only while the key is locked, as they do if the loop has no
// latency between its commits.
func TestLoopOfCommitsStarvesNoRequest(t *testing.T) {
	for _, kind := range []paxos.Kind{paxos.Get, paxos.Put} {
		inLab(t, initial, func(l *lab) {
			owner, other := l.newNode(), l.newNode()
			start(func() (err error) {
				for err == nil {
					err = owner.commit(owner.ctx, l.ifAbsent("d"), set("a", "new"), set("b", "new"))
				}
				return err
			})
			l.deliverUntil(func() bool { return l.entries["d"].IsIntent() }, owner.owns)
			var result paxos.Result
			c := start(func() (err error) {
				result, err = other.run(other.ctx, other, paxos.Request{Kind: kind, Key: "d", Value: "mine"})
				return err
			})
			for !c.isDone() {
				require.Less(t, owner.stats.Commits.Load(), uint64(10))
				for l.entries["d"].IsIntent() && slices.ContainsFunc(l.waiting(), other.owns) || owner.stats.Aborts.Load() > 0 && !c.isDone() {
					l.deliverRound(other)
				}
				l.deliverRound(owner)
				time.Sleep(10 * time.Millisecond)
			}
			require.NoError(t, c.err)
			require.Equal(t, kind == paxos.Put, result.Mine)
			require.Equal(t, kind == paxos.Put, owner.stats.Aborts.Load() > 0, "only a write aborts")
		})
	}
}

func (*lab) ifAbsent(key paxos.Key) Step { return Step{Kind: IfRev, Key: key} }

func TestErrorOfPlanNeedsConsistentEntries(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n, other := l.newNode(), l.newNode()
		errDiffer, plans := errors.New("the values differ"), 0
		c := start(func() error {
			return n.Node.Run(n.ctx, n, []paxos.Key{"a", "b"}, func(entries []*paxos.Entry) ([]Step, error) {
				plans++
				if entries[0].Value != entries[1].Value {
					return nil, errDiffer
				}
				return nil, nil
			})
		})
		l.deliver(l.waiting()[0])
		require.NoError(t, other.do(func() error { return other.commit(other.ctx, set("a", "new"), set("b", "new")) }))
		require.NoError(t, n.finish(c))
		require.Equal(t, 2, plans)
	})
}

func TestReplacedValuesCountAgainstTheLimit(t *testing.T) {
	inLab(t, map[string]string{"a": strings.Repeat("x", 60)}, func(l *lab) {
		n, before := l.newNode(), l.entries["a"]
		err := n.do(func() error { return n.commit(n.ctx, set("a", before.Value), set("b", "1")) })
		require.ErrorIs(t, err, status.ErrTooLarge)
		require.Equal(t, map[paxos.Key]*paxos.Entry{"a": before}, l.entries)
	})
}

func (n *labNode) pause(id string) (since paxos.Rev) {
	require.NoError(n.lab.t, n.do(func() (err error) {
		since, err = Pause(n.ctx, n, []byte(id))
		return err
	}))
	return since
}

func TestTransactionWaitsForLastBackup(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, backups := l.newNode(), l.newNode()
		c := owner.startCommit(locks("a"), l.ifUnchanged("a"), set("a", "new"), set("b", "new"))
		since := backups.pause("first")
		require.Equal(t, since, backups.pause("second"))
		backups.resume("first")
		for range 5 {
			next := time.Now().Add(PausePatience / 2)
			l.deliverUntil(func() bool { return time.Now().After(next) }, owner.owns)
			require.Equal(t, since, backups.pause("second"))
			require.Equal(t, initial, backups.read(allKeys...))
		}
		require.NoError(t, backups.do(func() error { return backups.commit(backups.ctx, l.ifHeld("leader"), set("c", "one write")) }))
		backups.resume("second")
		require.NoError(t, owner.finish(c))
	})
}

func TestTransactionEndsPauseOfStalledBackup(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, backup := l.newNode(), l.newNode()
		since := backup.pause("stalled")
		ctx, cancel := context.WithTimeout(owner.ctx, time.Second)
		defer cancel()
		err := owner.do(func() error { return owner.commit(ctx, set("a", "new"), set("b", "new")) })
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "backup")
		c := start(func() error { return owner.commit(owner.ctx, set("a", "new"), set("b", "new")) })
		require.Less(t, l.deliverUntil(c.isDone, owner.owns), 2*PausePatience)
		require.NoError(t, c.err)
		require.NotEqual(t, since, backup.pause("stalled"), "the backup can detect that")
	})
}

func (n *labNode) resume(id string) {
	require.NoError(n.lab.t, n.do(func() error { return Resume(n.ctx, n, []byte(id)) }))
}

// timeCommit returns how long a transaction with several writes takes.
func (n *labNode) timeCommit() time.Duration {
	began := time.Now()
	require.NoError(n.lab.t, n.do(func() error { return n.commit(n.ctx, set("a", "new"), set("b", "new")) }))
	return time.Since(began)
}

func TestPauseOfKilledBackupExpires(t *testing.T) {
	for _, later := range []time.Duration{PausePatience / 2, PausePatience, time.Hour} {
		inLab(t, initial, func(l *lab) {
			l.newNode().pause("killed")
			time.Sleep(later)
			require.InDelta(t, max(PausePatience-later, 0), l.newNode().timeCommit(), float64(2*time.Second), later)
		})
	}
}

func TestLaterBackupsDoNotProlongPauseOfKilledOne(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		backups := l.newNode()
		backups.pause("killed")
		for range 2 {
			backups.pause("later")
			time.Sleep(PausePatience / 2)
			backups.pause("later")
			backups.resume("later")
		}
		require.Nil(t, l.entries[backups.PauseKey()])
		require.Zero(t, l.newNode().timeCommit())
	})
}

func TestStalledBackupContinuesIfNoTransactionHasCome(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		backups := l.newNode()
		since := backups.pause("stalled")
		time.Sleep(time.Hour)
		require.Equal(t, since, backups.pause("stalled"))
	})
}

// A node of release 0.4 stores a list of bare IDs, and must be able to decode the list.
func TestPauseIsSharedWithOlderNode(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n := l.newNode()
		value, err := term.Encode([][]byte{[]byte("older"), []byte("moved")})
		require.NoError(t, err)
		since := l.apply(paxos.Request{Kind: paxos.Put, Key: n.PauseKey(), Value: paxos.Value(value)}).Entry.Rev
		require.Equal(t, since, n.pause("moved"))
		var stored [][]byte
		require.NoError(t, term.DecodeInto([]byte(l.entries[n.PauseKey()].Value), &stored))
		require.Len(t, stored, 2)
		require.Equal(t, "older", string(stored[0]))
		n.resume("moved")
		require.InDelta(t, PausePatience, n.timeCommit(), float64(2*time.Second))
	})
}

func TestRecordOutlivesItsIntents(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, member := l.newNode(), l.newNode()
		owner.startCommit(func(r paxos.Request) bool { return r.Key == "b" && decides(r) }, set("a", "new"), set("b", "new"))
		owner.kill()
		const key = "_record0.1" // the member has missed the intent
		require.NoError(t, member.do(func() error { return member.remove(member.ctx, member, key, l.intents()[key]) }))
		require.Empty(t, l.intents())
		require.Equal(t, map[string]string{"a": "new", "b": "new"}, member.read("a", "b"))
	})
}

func TestHolderCannotWriteAfterCommittedDelete(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		holder, other := l.newNode(), l.newNode()
		c := holder.startCommit(locks("a"), l.ifHeld("leader"), set("a", "late"))
		resolvesLeader := func(r paxos.Request) bool { return r.Key == "leader" && decides(r) }
		other.startCommit(resolvesLeader, l.ifUnchanged("a"), Step{Kind: Delete, Key: "leader"}, set("b", "new"))
		require.ErrorIs(t, holder.finish(c), status.ErrErased)
	})
}

func TestRecordIsNotTakenForAnIntent(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		owner, reader := l.newNode(), l.newNode()
		c := owner.startCommit(decides, set("a", "new"), set("b", "new"))
		require.Empty(t, reader.read("_record0.1"))
		require.NoError(t, owner.finish(c))
		require.Empty(t, reader.read("_record0.1"))
		require.Zero(t, owner.stats.Aborts.Load())
	})
}

func TestCreateThatAlwaysExpiresFails(t *testing.T) {
	inLab(t, initial, func(l *lab) {
		n, ties := l.newNode(), []paxos.Tie{{Kind: paxos.TieTime, Deadline: time.Now().UnixMilli()}}
		c := start(func() error {
			return n.commit(n.ctx, set("a", "new"), Step{Kind: Create, Key: "c", Value: "brief", Ties: ties})
		})
		l.deliverUntil(func() bool {
			if strings.HasSuffix(string(valueOf(l.entries["c"])), "brief") {
				l.release("c")
			}
			return c.isDone()
		}, n.owns)
		require.ErrorIs(t, c.err, status.ErrInvalidValue)
		require.Equal(t, initial, n.read(allKeys...))
	})
}
