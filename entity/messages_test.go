package entity_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func (f *fixture) atom() etf.Atom { return etf.Atom(f.Name) }

func failing(*note, *entity.Context) error { return errors.New("database is down") }

// stored returns a message, or false if it has ended.
func (r *repeating) stored(ticket entity.Ticket) (entitykey.Message, bool) {
	e, err := r.Store(0).Get(r.ctx, r.messageKey(ticket))
	m, _ := entitykey.ParseMessage(entitykey.Ticket{}, e.Raw)
	return m, err == nil
}

// awaitFailures waits until a message has failed some times, or has ended.
func (r *repeating) awaitFailures(ticket entity.Ticket, n uint64) (m entitykey.Message, isPending bool) {
	expect.Eventually(r.t, "the message fails", func() bool {
		m, isPending = r.stored(ticket)
		return !isPending || m.Failures >= n
	})
	return m, isPending
}

func TestMessageEndsWithItsEffect(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		ticket := r.send("a", appendText("a"))
		expect.Eventually(t, "the message takes effect", func() bool { return r.text("a") != "" })
		_, isPending := r.stored(ticket)
		require.False(t, isPending, "a message has outlasted its effect")
		require.Equal(t, "a", r.text("a"))
	})
}

func TestSequenceWaitsForEachEarlierMessage(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		var first entity.Ticket
		r.do("a", func(_ *note, c *entity.Context) error {
			first = r.post(c, "a", failing)
			c.Cancel(r.post(c, "a", appendText("x")))
			for _, text := range []string{"1", "2", "3"} {
				r.post(c, "a", appendText(text))
			}
			return nil
		})
		m, isPending := r.awaitFailures(first, 1)
		require.True(t, isPending, "a failure has ended a message")
		require.Equal(t, "database is down", m.Error)
		r.send("a", appendText("0"))
		expect.Eventually(t, "the unrelated message runs", func() bool { return strings.Contains(r.text("a"), "0") })
		require.Equal(t, "0", r.text("a"), "a message has overtaken its sequence")

		r.drop(first)
		r.awaitText("a", "0123")
		r.log.await(t, "message failed")
		require.Positive(t, r.stats(0).Entities.Of(r.Name).FailedMessages.Load())
	})
}

func TestMessageWaitsForPredecessorOfAnotherEntity(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeatingWith(t, 3, false, paxoskvtest.Options{})
	a, b := r.idOn(1), r.idOn(2)
	var isUp atomic.Bool
	first := r.send(a, func(s *note, c *entity.Context) error {
		if !isUp.Load() {
			return failing(s, c)
		}
		return errSoldOut
	})
	r.send(b, appendText("2"), entity.After(first))
	r.send(b, appendText("1"))
	expect.Eventually(t, "the last message runs", func() bool { return strings.Contains(r.text(b), "1") })
	r.awaitFailures(first, 1)
	require.Equal(t, "1", r.text(b), "a message has overtaken its predecessor")

	isUp.Store(true)
	r.awaitText(b, "12")
	r.log.await(t, "entity has rejected a message")
	require.EqualValues(t, 1, r.stats(1).Entities.Of(r.Name).RejectedMessages.Load())
}

func TestTimerIsNeverEarly(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	at, fired := time.Now().Add(300*time.Millisecond), make(chan time.Time, 1)
	r.send("a", func(*note, *entity.Context) error { fired <- time.Now(); return nil }, entity.At(at))
	require.False(t, expect.Receive(t, "the timer fires", fired).Before(at), "a timer has fired early")
}

func TestCancelRemovesQueuedMessage(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		handler := newGate(t)
		var ticket entity.Ticket
		canceling := inBackground(func() (string, error) {
			return r.play(r.ctx, r.Node(0), "a", r.register(func(_ *note, c *entity.Context) error {
				handler.pass()
				c.Cancel(ticket)
				return nil
			}))
		})
		handler.awaitEntered(t)
		var runs atomic.Int64
		ticket = r.send("a", func(*note, *entity.Context) error { runs.Add(1); return nil })
		r.probe()
		handler.open()
		_, err := canceling()
		require.NoError(t, err)
		r.send("a", appendText("a"))
		r.awaitText("a", "a")
		require.Zero(t, runs.Load(), "a canceled message has run")
	})
}

func TestDroppedMessageHasNoEffect(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		handler := newGate(t)
		ticket := r.send("a", onFirstRun(handler.pass, appendText("a")))
		handler.awaitEntered(t)
		r.drop(ticket)
		handler.open()
		text, err := r.onceAs("read", appendText(""))
		require.NoError(t, err)
		require.Empty(t, text, "a dropped message has had an effect")
	})
}

func TestMessageSurvivesCrashOfItsHost(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeatingWith(t, 3, true, paxoskvtest.Options{})
	id, handler := r.idOn(2), newGate(t)
	var runs atomic.Int64
	r.send(id, func(s *note, _ *entity.Context) error {
		if runs.Add(1) == 1 {
			handler.pass()
		}
		s.Text += "a"
		return nil
	})
	handler.awaitEntered(t)
	r.Stop(2)
	r.awaitNoMessages()
	require.Equal(t, "a", r.text(id))
}

func TestAlarmAndMessageCommitAfterBackup(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	resume, handled := r.pauseCommits(), make(chan struct{})
	call := inBackground(func() (string, error) {
		return r.onceAs("key", func(_ *note, c *entity.Context) error {
			c.SetAlarm(c.Now().Add(time.Hour))
			r.post(c, "b", appendText("b"))
			close(handled)
			return nil
		})
	})
	expect.Receive(t, "the handler runs", handled)
	require.Zero(t, r.keysOf(entitykey.HintsOf(r.atom())))
	require.Zero(t, r.pendingMessages())
	resume()
	_, err := call()
	require.NoError(t, err)
	require.Equal(t, 1, r.keysOf(entitykey.HintsOf(r.atom())), "an alarm has no hint")
	r.awaitText("b", "b")
}

func TestGroupsStayWithinTheLimitsOfTransactions(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeating(t, true)
	const callers = 8
	later, large := entity.At(time.Now().Add(time.Hour)), strings.Repeat("x", 60<<10)
	store := entity.Handle(&entity.Type[note]{Kind: r.Kind, Repeatable: true}, "store", func(*note, *entity.Context, string) (any, error) { return nil, nil })
	for _, c := range []struct {
		posts   int
		request string
	}{{posts: 50}, {posts: 12, request: large}} {
		before := r.pendingMessages()
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() {
				_, err := r.play(r.ctx, r.Node(0), "a", r.register(func(_ *note, handler *entity.Context) error {
					for range c.posts {
						store.Post(handler, fmt.Sprint(i), c.request, later)
					}
					return nil
				}))
				assert.NoError(t, err)
			})
		}
		all.Wait()
		require.Equal(t, callers*c.posts, r.pendingMessages()-before)
	}
}

func TestSaveBeyondTheSizeOfTransactionFailsOnlyItsHandler(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Value = noteLimit
	r := startRepeatingWith(t, 1, true, o)
	r.do("a", appendText(strings.Repeat("a", noteLimit/4)))
	starts := r.stats(0).Entities.Of(r.Name).Starts.Load()
	_, err := r.onceAs("key", func(s *note, c *entity.Context) error {
		for range 20 {
			r.post(c, "a", appendText("b"))
		}
		return nil
	})
	require.ErrorIs(t, err, entity.ErrFailed)
	require.ErrorContains(t, err, "transaction")
	require.Zero(t, r.pendingMessages())
	_, repeated := r.onceAs("key", appendText("c"))
	require.Equal(t, err, repeated)
	require.Equal(t, starts, r.stats(0).Entities.Of(r.Name).Starts.Load())
}

func TestFullClusterWorksOffItsMessages(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Stored = apptest.Quota
	r := startRepeatingWith(t, 1, false, o)
	r.do("a", appendText("a"))
	blocker := r.send("a", appendText("x"), entity.At(time.Now().Add(time.Hour)))
	r.send("a", appendText("b"), entity.After(blocker))
	failed := r.send("a", failing, entity.After(blocker))
	apptest.Fill(t, r.Store(0))

	_, err := r.play(r.ctx, r.Node(0), "sender", r.register(func(_ *note, c *entity.Context) error {
		r.post(c, "a", appendText("c"))
		return nil
	}))
	require.ErrorIs(t, err, paxoskv.ErrFull)
	r.drop(blocker)
	r.awaitText("a", "ab")
	pending, isPending := r.awaitFailures(failed, 1)
	require.True(t, isPending)
	require.Empty(t, pending.Error, "the text of an error has taken room")
}
