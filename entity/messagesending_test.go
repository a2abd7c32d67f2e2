package entity_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// This file tests the messages that end without an effect: by a rejection, or by a delete.

func rejecting(*note, *entity.Context) error { return errSoldOut }

func deleting(_ *note, c *entity.Context) error {
	c.Delete()
	return nil
}

func inAnHour(c *entity.Context) entity.PostOption { return entity.At(c.Now().Add(time.Hour)) }

func (n *notes) rejectedBy(id string) []entitytest.Message {
	rejected, err := entitytest.Rejected(n.ctx, n.on, n.kind.Kind, id)
	require.NoError(n.t, err)
	return rejected
}

func TestEndingScenarios(t *testing.T) {
	everywhereRepeatable(t, map[string]func(*testing.T, *notes){
		"rejected message is kept":      rejectedMessageIsKeptUntilRetried,
		"delete drops own timers":       deleteDropsOnlyOwnTimers,
		"timer outlasts stop":           timerOfEntityWithZeroStateOutlastsStop,
		"deleting handler sets nothing": deletingHandlerSetsNoTimer,
	})
}

func rejectedMessageIsKeptUntilRetried(t *testing.T, n *notes) {
	var ticket entity.Ticket
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		ticket = n.run.Post(c, "shop", 7)
		n.replace.Post(c, "shop", &note{Text: "follower"})
		n.script.Store(rejecting)
	}))
	require.Equal(t, "follower", n.textAfterMessages("shop"))
	require.Empty(t, n.rejectedBy("a"))
	for range 2 { // the retry is rejected too
		rejected := n.rejectedBy("shop")
		require.Len(t, rejected, 1)
		require.Equal(t, entitytest.Message{Ticket: ticket, Request: rejected[0].Request, At: rejected[0].At, Failures: 1, Error: string(errSoldOut)}, rejected[0])
		require.Equal(t, "{run,7}", strings.ReplaceAll(term.Format(rejected[0].Request), " ", ""))
		require.NoError(t, entitytest.RetryRejected(n.ctx, n.on, ticket))
	}

	n.script.Store(appendMark)
	require.NoError(t, entitytest.RetryRejected(n.ctx, n.on, ticket))
	require.ErrorIs(t, entitytest.RetryRejected(n.ctx, n.on, ticket), entitytest.ErrNotRejected)
	require.Empty(t, n.rejectedBy("shop"))
	require.Equal(t, "followerx", n.textAfterMessages("shop"))
}

func deleteDropsOnlyOwnTimers(t *testing.T, n *notes) {
	for how, remove := range map[string]func() error{
		"handler": func() error { return n.do(deleting) },
		"keyed":   func() error { return n.doAs(keyForAnHour("delete"), deleting) },
		"running": func() error { return n.kind.Delete(n.ctx, n.on, "a") },
		"forced":  func() error { return n.kind.ForceDelete(n.ctx, n.on, "a") },
		"stopped": func() error {
			require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
			return n.kind.Delete(n.ctx, n.on, "a")
		},
	} {
		var foreign, outgoing entity.Ticket
		n.script.Store(func(_ *note, c *entity.Context) error {
			foreign = n.replace.Post(c, "a", &note{Text: "foreign"}, inAnHour(c))
			n.run.Post(c, c.ID, nil, inAnHour(c))
			return nil
		})
		_, err := n.run(n.ctx, n.on, "a"+how, nil) // its id begins like that of the deleted entity
		require.NoError(t, err)
		require.NoError(t, n.inHandler(func(c *entity.Context) {
			timer := n.run.Post(c, c.ID, nil, inAnHour(c))
			n.replace.Post(c, "follower", &note{Text: how}, entity.After(timer))
			outgoing = n.replace.Post(c, "other", &note{Text: how}, inAnHour(c))
		}))

		require.NoError(t, remove(), how)
		require.Len(t, n.pendingFor("a"), 1, how)
		require.Len(t, n.pendingFor("a"+how), 1, how)
		require.Equal(t, how, n.textAfterMessages("follower"))
		require.NoError(t, entitytest.FireMessage(n.ctx, n.on, outgoing), how)
		require.NoError(t, entitytest.FireMessage(n.ctx, n.on, foreign), how)
		require.Equal(t, "foreign", n.text())
		require.NoError(t, n.kind.Delete(n.ctx, n.on, "a"+how))
	}
}

func timerOfEntityWithZeroStateOutlastsStop(t *testing.T, n *notes) {
	var timer entity.Ticket
	require.NoError(t, n.inHandler(func(c *entity.Context) { timer = n.replace.Post(c, c.ID, &note{Text: "fired"}, inAnHour(c)) }))
	require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
	require.NoError(t, entitytest.FireMessage(n.ctx, n.on, timer))
	require.Equal(t, "fired", n.text())
}

func deletingHandlerSetsNoTimer(t *testing.T, n *notes) {
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		n.run.Post(c, c.ID, nil, inAnHour(c))
		n.replace.Post(c, c.ID, &note{Text: "message"})
		c.Delete()
	}))
	require.Equal(t, "message", n.textAfterMessages("a"))
}

func TestRejectedMessageExpiresInWorld(t *testing.T) {
	n, w := newNotes(t), entitytest.New(t)
	n.on, n.kind.Repeatable = w, true
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		n.run.Post(c, "shop", nil)
		n.script.Store(rejecting)
	}))
	require.NoError(t, w.Advance(entitykey.RejectedRetention-time.Millisecond))
	ticket := n.rejectedBy("shop")[0].Ticket
	require.NoError(t, w.Advance(time.Millisecond))
	require.Empty(t, n.rejectedBy("shop"))
	require.ErrorIs(t, entitytest.RetryRejected(n.ctx, w, ticket), entitytest.ErrNotRejected)
}

func (r *repeating) indexedTimers() int { return r.keysOf(entitykey.AllTimers()) }

// setTimers makes an entity post timers for a later hour.
func (r *repeating) setTimers(id string, count int, s script) (timers []entity.Ticket) {
	for len(timers) < count {
		r.do(id, func(_ *note, c *entity.Context) error {
			for range min(count-len(timers), entitykey.MaxSequence) {
				timers = append(timers, r.post(c, id, s, inAnHour(c)))
			}
			return nil
		})
	}
	return timers
}

func TestEndedTimerLeavesNoIndexKey(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		handled, rejected, canceled := r.setTimers("a", 1, appendText("a"))[0], r.setTimers("a", 1, rejecting)[0], r.setTimers("a", 1, failing)[0]
		require.Equal(t, 3, r.indexedTimers())
		require.NoError(t, entitytest.FireMessage(r.ctx, r.Node(0), handled))
		require.NoError(t, entitytest.FireMessage(r.ctx, r.Node(0), rejected))
		r.do("a", func(_ *note, c *entity.Context) error {
			c.Cancel(canceled)
			r.post(c, c.ID, appendText("b"), entity.At(c.Now()))
			return nil
		})
		r.awaitText("a", "ab")
		require.Zero(t, r.indexedTimers())
	})
}

// The timer is due, and verified, before the handler that deletes its entity returns.
func TestDeleteDropsQueuedTimer(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		blocker, handler := r.setTimers("blocker", 1, failing)[0], newGate(t)
		r.do("a", func(_ *note, c *entity.Context) error {
			r.post(c, c.ID, appendText("timer"), entity.At(c.Now()), entity.After(blocker))
			return nil
		})
		deletion := inBackground(func() (string, error) {
			return r.play(r.ctx, r.Node(0), "a", r.register(onFirstRun(handler.pass, deleting)))
		})
		handler.awaitEntered(t)
		r.drop(blocker)
		r.probe()
		handler.open()
		_, err := deletion()
		require.NoError(t, err)
		r.send("a", appendText("message"))
		r.awaitNoMessages()
		require.Equal(t, "message", r.text("a"))
	})
}

// A crash after the write of the record leaves the same keys.
func TestStartFinishesInterruptedDelete(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	timers := r.setTimers("a", 3, appendText("timer"))
	require.NoError(t, entitytest.Stop(r.ctx, r.Node(0), r.kind.Kind, "a"))
	require.NoError(t, r.Store(0).Txn().Delete(r.key("a")).Commit(r.ctx))
	r.drop(timers[0])

	require.NoError(t, entitytest.FireMessage(r.ctx, r.Node(0), timers[1]))
	require.Empty(t, r.text("a"), "a timer of the deleted entity has run")
	require.Zero(t, r.pendingMessages())
	require.Zero(t, r.indexedTimers())
}

func TestDeleteDropsManyTimers(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeating(t, false)
	r.setTimers("a", 10_000, failing)
	r.setTimers("b", 1, failing)
	require.NoError(t, r.kind.Delete(r.ctx, r.Node(0), "a"))
	require.Equal(t, []int{1, 1}, []int{r.pendingMessages(), r.indexedTimers()})
}

func TestGroupsKeepEachRejectedMessage(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, true)
	const count = entitykey.MaxSequence // each needs three steps of a transaction
	r.do("sender", func(_ *note, c *entity.Context) error {
		for i := range count {
			r.post(c, "a", rejecting, entity.At(c.Now().Add(time.Duration(i)*time.Millisecond)))
		}
		return nil
	})
	r.awaitNoMessages()
	require.Equal(t, count, r.keysOf(entitykey.AllRejected()))
	require.Zero(t, r.stats(0).Entities.Of(r.Name).FailedSaves.Load())
	r.log.await(t, "--rejected")
}

func TestFullClusterRejectsMessagesAndDropsTimers(t *testing.T) {
	t.Parallel()
	for name, batch := range map[string]bool{"alone": false, "Batch": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var o paxoskvtest.Options
			o.Store.Limits.Stored = apptest.Quota
			r := startRepeatingWith(t, 1, batch, o)
			r.do("a", appendText("a"))
			timer := r.setTimers("b", 1, failing)[0]
			r.send("a", appendText("b"), entity.After(r.send("a", rejecting, entity.After(timer))))
			apptest.Fill(t, r.Store(0))
			for i := 0; ; i++ { // small writes use up the rest
				if _, err := r.Store(0).Put(r.ctx, i, make([]byte, 256)); err != nil {
					require.ErrorIs(t, err, paxoskv.ErrFull)
					break
				}
			}

			_, err := r.play(r.ctx, r.Node(0), "b", r.register(func(_ *note, c *entity.Context) error {
				r.post(c, c.ID, failing, inAnHour(c))
				return nil
			}))
			require.ErrorIs(t, err, paxoskv.ErrFull)
			require.Equal(t, 1, r.indexedTimers(), "a refused timer has left its index key")
			require.NoError(t, r.kind.Delete(r.ctx, r.Node(0), "b"))
			r.awaitNoMessages()
			rejected, err := entitytest.Rejected(r.ctx, r.Node(0), r.kind.Kind, "a")
			require.NoError(t, err)
			require.Len(t, rejected, 1)
			require.Equal(t, string(errSoldOut), rejected[0].Error)
		})
	}
}
