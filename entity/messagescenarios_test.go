package entity_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// These scenarios of keyed calls and messages must give the same results in a World and in a
// cluster.

// everywhereRepeatable runs scenarios one after the other, so that they share their clusters. Each
// begins without a state of the entity a, and must leave no message.
func everywhereRepeatable(t *testing.T, scenarios map[string]func(*testing.T, *notes)) {
	everywhereWith(t, func(k *entity.Type[note]) { k.Repeatable = true }, func(t *testing.T, n *notes) {
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			t.Run(name, func(t *testing.T) {
				n.t = t
				require.NoError(t, n.kind.Delete(n.ctx, n.on, "a"))
				scenarios[name](t, n)
			})
		}
	})
}

// doAs is do as a keyed call.
func (n *notes) doAs(key entity.Key, s script) error {
	n.script.Store(s)
	_, err := n.run.OnceAs(n.ctx, n.on, "a", nil, key)
	return err
}

// inHandler runs a function as a handler of the entity a that changes no state.
func (n *notes) inHandler(f func(*entity.Context)) error {
	return n.do(func(_ *note, c *entity.Context) error { f(c); return nil })
}

func (n *notes) pendingFor(id string) []entitytest.Message {
	pending, err := entitytest.Pending(n.ctx, n.on, n.kind.Kind, id)
	require.NoError(n.t, err)
	return pending
}

// textAfterMessages waits until an entity has no pending message, and returns its text.
func (n *notes) textAfterMessages(id string) string {
	expect.Eventually(n.t, "the messages have ended", func() (bool, any) {
		pending := n.pendingFor(id)
		return len(pending) == 0, pending
	})
	state, err := n.replace(n.ctx, n.on, id, nil)
	require.NoError(n.t, err)
	return state.Text
}

func keyForAnHour(id string) entity.Key { return entity.Key{ID: id, Retention: time.Hour} }

func appendMark(s *note, _ *entity.Context) error {
	s.Text += "x"
	return nil
}

func TestKeyedCallScenarios(t *testing.T) {
	everywhereRepeatable(t, map[string]func(*testing.T, *notes){
		"repetition gets the saved reply": repeatedCallGetsSavedReply,
		"error gets a receipt":            errorGetsReceipt,
		"unusable key runs nothing":       unusableKeyRunsNothing,
		"timeout gets no receipt":         timeoutGetsNoReceipt,
		"large reply fails":               largeReplyFails,
	})
}

func repeatedCallGetsSavedReply(t *testing.T, n *notes) {
	replace := func(id, text string) string {
		reply, err := n.replace.OnceAs(n.ctx, n.on, id, &note{Text: text}, keyForAnHour("order"))
		require.NoError(t, err)
		return reply.Text
	}
	require.Equal(t, "first", replace("a", "first"))
	require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
	require.NoError(t, n.do(appendMark))
	require.Equal(t, "first", replace("a", "first"))
	require.Equal(t, "firstx", n.text(), "the repetition has run")
	require.Equal(t, "other", replace("b", "other"), "each entity has its own keys")

	require.NoError(t, n.doAs(keyForAnHour("delete"), func(_ *note, c *entity.Context) error { c.Delete(); return nil }))
	require.Equal(t, "first", replace("a", "first"), "a receipt outlasts a delete")
	require.NoError(t, n.doAs(keyForAnHour("delete"), appendMark))
	for range 2 {
		_, err := n.run.Once(n.ctx, n.on, "a", nil)
		require.NoError(t, err)
	}
	require.Equal(t, "xx", n.text(), "each generated key is new")
}

func errorGetsReceipt(t *testing.T, n *notes) {
	for cause, want := range map[error]error{errSoldOut: errSoldOut, errors.New("bug"): entity.ErrFailed, nil: nil} {
		key := keyForAnHour(fmt.Sprint(cause))
		require.ErrorIs(t, n.doAs(key, func(*note, *entity.Context) error { return cause }), want)
		require.ErrorIs(t, n.doAs(key, appendMark), want)
	}
	require.Empty(t, n.text())
}

func timeoutGetsNoReceipt(t *testing.T, n *notes) {
	var hasBegun atomic.Bool
	n.script.Store(func(_ *note, c *entity.Context) error {
		hasBegun.Store(true)
		<-c.Done()
		return c.Err()
	})
	key := keyForAnHour("slow")
	for timeout := 50 * time.Millisecond; !hasBegun.Load(); timeout *= 2 {
		ctx, cancel := context.WithTimeout(n.ctx, timeout)
		_, err := n.run.OnceAs(ctx, n.on, "a", nil, key)
		cancel()
		require.Error(t, err)
	}
	require.NoError(t, n.doAs(key, appendMark))
	require.Equal(t, "x", n.text())
}

func unusableKeyRunsNothing(t *testing.T, n *notes) {
	for key, want := range map[entity.Key]error{
		{ID: "late", Until: time.Unix(1, 0)}:   entity.ErrExpired,
		{ID: "endless"}:                        paxoskv.ErrInvalidValue,
		keyForAnHour(""):                       paxoskv.ErrInvalidValue,
		keyForAnHour(strings.Repeat("x", 257)): paxoskv.ErrTooLarge,
	} {
		require.ErrorIs(t, n.doAs(key, appendMark), want, key)
	}
	require.Empty(t, n.text())
}

func largeReplyFails(t *testing.T, n *notes) {
	large := strings.Repeat("x", 64<<10)
	_, replyErr := n.replace.Once(n.ctx, n.on, "a", &note{Text: large})
	causeErr := n.doAs(keyForAnHour("large"), func(*note, *entity.Context) error { return errors.New(large) })
	for _, err := range []error{replyErr, causeErr} {
		require.ErrorIs(t, err, entity.ErrFailed)
		require.ErrorContains(t, err, "reply_bytes")
	}
	require.Empty(t, n.text())
}

func TestKindWithoutRepeatableGetsNeitherKeyedCallsNorMessages(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		require.ErrorIs(t, n.doAs(keyForAnHour("order"), appendMark), entity.ErrNotRepeatable)
		err := n.inHandler(func(c *entity.Context) { n.run.Post(c, "b", nil) })
		require.ErrorIs(t, err, entity.ErrFailed)
		require.ErrorContains(t, err, "Repeatable")
		require.Empty(t, n.text())
	})
}

func TestMessageScenarios(t *testing.T) {
	everywhereRepeatable(t, map[string]func(*testing.T, *notes){
		"sequence arrives in order":     sequenceArrivesInOrder,
		"failed handler posts nothing":  failedHandlerPostsNothing,
		"timer waits":                   timerWaitsUntilFiredOrCanceled,
		"timer cancels itself":          timerCancelsItselfAndDeletesItsEntity,
		"failure blocks only followers": failureBlocksOnlyFollowers,
	})
}

func sequenceArrivesInOrder(t *testing.T, n *notes) {
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		n.replace.Post(c, c.ID, &note{Text: "first"})
		canceled := n.replace.Post(c, c.ID, &note{Text: "canceled"})
		n.run.Post(c, c.ID, nil)
		n.run.Post(c, c.ID, nil)
		c.Cancel(canceled)
		n.script.Store(appendMark)
	}))
	require.Equal(t, "firstxx", n.textAfterMessages("a"))
}

func failedHandlerPostsNothing(t *testing.T, n *notes) {
	var timers []entity.Ticket
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		for range 17 {
			timers = append(timers, n.run.Post(c, c.ID, nil, entity.At(c.Now().Add(time.Hour))))
		}
	}))
	for cause, fail := range map[string]func(*entity.Context){
		"panic: bug":     func(*entity.Context) { panic("bug") },
		"message_bytes":  func(c *entity.Context) { n.run.Post(c, "c", strings.Repeat("x", 64<<10)) },
		"id_bytes":       func(c *entity.Context) { n.run.Post(c, strings.Repeat("x", entitykey.MaxIDBytes+1), nil) },
		"predecessors":   func(c *entity.Context) { n.run.Post(c, "c", nil, entity.After(timers...)) },
		"no ticket":      func(c *entity.Context) { c.Cancel("timer") },
		"another entity": func(c *entity.Context) { c.Cancel(n.run.Post(c, "c", nil)) },
		"posts_and_cancellations": func(c *entity.Context) {
			for range 119 {
				n.run.Post(c, "c", nil)
			}
		},
	} {
		err := n.inHandler(func(c *entity.Context) {
			n.replace.Post(c, "c", &note{Text: cause})
			c.Cancel(timers[0])
			fail(c)
		})
		require.ErrorIs(t, err, entity.ErrFailed, cause)
		require.ErrorContains(t, err, cause)
	}
	require.Empty(t, n.textAfterMessages("c"))
	require.Len(t, n.pendingFor("a"), len(timers))
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		for _, timer := range timers {
			c.Cancel(timer)
		}
	}))
	require.Empty(t, n.pendingFor("a"))
}

func timerWaitsUntilFiredOrCanceled(t *testing.T, n *notes) {
	at := time.Date(2200, time.January, 1, 0, 0, 0, 0, time.UTC)
	var early, late entity.Ticket
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		early = n.run.Post(c, c.ID, 1, entity.At(at))
		late = n.run.Post(c, c.ID, 2, entity.At(at.Add(time.Hour)), entity.After(early, ""))
	}))
	require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
	pending := n.pendingFor("a")
	require.Len(t, pending, 2, "timers outlast their instance")
	require.Equal(t, "{run,2}", strings.ReplaceAll(term.Format(pending[1].Request), " ", ""))
	require.Equal(t, entitytest.Message{Ticket: late, Request: pending[1].Request, At: at.Add(time.Hour), Follows: []entity.Ticket{early}}, pending[1])

	require.NoError(t, n.inHandler(func(c *entity.Context) { c.Cancel(early) }))
	require.ErrorIs(t, entitytest.FireMessage(n.ctx, n.on, early), entitytest.ErrNoMessage)
	require.ErrorIs(t, entitytest.FireMessage(n.ctx, n.on, ""), paxoskv.ErrInvalidValue)
	n.script.Store(func(s *note, c *entity.Context) error {
		s.Text += c.Now().UTC().Format(time.DateTime)
		return nil
	})
	require.NoError(t, entitytest.FireMessage(n.ctx, n.on, late))
	require.Equal(t, "2200-01-01 01:00:00", n.text())
}

func timerCancelsItselfAndDeletesItsEntity(t *testing.T, n *notes) {
	var timer entity.Ticket
	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		s.Text, timer = "saved", n.run.Post(c, c.ID, nil, entity.At(c.Now().Add(time.Hour)))
		return nil
	}))
	n.script.Store(func(s *note, c *entity.Context) error {
		c.Cancel(timer)
		c.Delete()
		n.replace.Post(c, "heir", s)
		return nil
	})
	require.NoError(t, entitytest.FireMessage(n.ctx, n.on, timer))
	require.Equal(t, "saved", n.textAfterMessages("heir"))
	require.Empty(t, n.text())
}

func failureBlocksOnlyFollowers(t *testing.T, n *notes) {
	var failing, follower entity.Ticket
	require.NoError(t, n.inHandler(func(c *entity.Context) {
		failing = n.run.Post(c, "d", nil, entity.At(c.Now().Add(time.Hour)))
		follower = n.replace.Post(c, "e", &note{Text: "follower"}, entity.After(failing))
	}))
	n.script.Store(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errors.New("bug") })
	require.ErrorIs(t, entitytest.FireMessage(n.ctx, n.on, failing), entity.ErrFailed)
	failed := n.pendingFor("d")[0]
	require.Positive(t, failed.Failures)
	require.Equal(t, "bug", failed.Error)

	var other entity.Ticket
	require.NoError(t, n.do(func(_ *note, c *entity.Context) error {
		if c.ID == "d" { // a repetition of the failing message
			return errors.New("bug")
		}
		other = n.replace.Post(c, "d", &note{Text: "other"}, entity.At(c.Now().Add(time.Hour)))
		return nil
	}))
	require.NoError(t, entitytest.FireMessage(n.ctx, n.on, other))
	require.Equal(t, follower, n.pendingFor("e")[0].Ticket)

	n.script.Store(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errSoldOut })
	expect.Eventually(t, "a rejection ends the message", func() (bool, any) {
		err := entitytest.FireMessage(n.ctx, n.on, failing)
		return errors.Is(err, entitytest.ErrNoMessage), err
	})
	require.Equal(t, "follower", n.textAfterMessages("e"))
	require.Equal(t, "other", n.textAfterMessages("d"))
}
