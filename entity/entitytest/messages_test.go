package entitytest_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// office is a World with a repeatable kind, whose handler and alarm record their runs.
type office struct {
	*entitytest.World
	t    *testing.T
	kind *entity.Type[[]string]
	// note appends its argument to the state, and then calls the function in actions, if any.
	note    entity.Method[string, int]
	actions map[string]func(*entity.Context) error
	// runs has the argument and the time of each run, including those that are not saved.
	runs []string
}

func newOffice(t *testing.T) *office {
	o := &office{World: entitytest.New(t), t: t, actions: make(map[string]func(*entity.Context) error)}
	o.kind = &entity.Type[[]string]{Kind: entity.Kind{Name: "offices"}, Repeatable: true}
	start := o.Now()
	note := func(notes *[]string, c *entity.Context, text string) (_ int, err error) {
		*notes, o.runs = append(*notes, text), append(o.runs, fmt.Sprint(text, " ", c.Now().Sub(start)))
		if action := o.actions[text]; action != nil {
			err = action(c)
		}
		return len(*notes), err
	}
	o.note = entity.Handle(o.kind, "note", note)
	o.kind.Alarm = func(notes *[]string, c *entity.Context) error {
		_, err := note(notes, c, "alarm")
		return err
	}
	return o
}

// send runs a function as a handler of the entity "sender", and forgets the earlier runs.
func (o *office) send(f func(*entity.Context)) {
	o.actions["send"] = func(c *entity.Context) error {
		o.runs = nil
		f(c)
		return nil
	}
	_, err := o.note(o.t.Context(), o.World, "sender", "send")
	require.NoError(o.t, err)
}

func (o *office) notes(id string) []string { return entitytest.State(o.World, o.kind, id) }

func (o *office) pending(id string) []entitytest.Message {
	pending, err := entitytest.Pending(o.t.Context(), o.World, o.kind.Kind, id)
	require.NoError(o.t, err)
	return pending
}

func TestMessagesFollowCastsNewestFirstUnlessOrdered(t *testing.T) {
	o := newOffice(t)
	o.send(func(c *entity.Context) {
		o.note.Post(c, "a", "first")
		o.note.Post(c, "a", "second")
		predecessor := o.note.Post(c, "b", "predecessor")
		o.note.Post(c, "c", "follower", entity.After(predecessor))
		o.note.Post(c, "d", "newest")
		assert.NoError(t, o.note.Cast(c, c, "e", "cast"))
	})
	require.Equal(t, []string{"cast 0s", "newest 0s", "predecessor 0s", "follower 0s", "first 0s", "second 0s"}, o.runs)
}

func TestAdvanceFiresTimersAndAlarmsAtTheirTimes(t *testing.T) {
	o := newOffice(t)
	o.actions["alarm"] = func(c *entity.Context) error {
		o.note.Post(c, "a", "now")
		o.note.Post(c, "a", "later", entity.At(c.Now().Add(time.Minute)))
		return nil
	}
	o.send(func(c *entity.Context) {
		for _, hours := range []time.Duration{4, 3, 1} {
			o.note.Post(c, "a", "timer", entity.At(c.Now().Add(hours*time.Hour)))
		}
		c.SetAlarm(c.Now().Add(2 * time.Hour))
	})
	require.NoError(t, o.Advance(4*time.Hour-time.Millisecond))
	require.Equal(t, []string{"timer 1h0m0s", "alarm 2h0m0s", "now 2h0m0s", "later 2h1m0s", "timer 3h0m0s"}, o.runs)

	o.SetTime(o.Now().Add(time.Hour + time.Millisecond))
	o.send(func(*entity.Context) {})
	require.Empty(t, o.runs, "only Advance fires a late timer")
	require.NoError(t, o.Advance(0))
	require.Equal(t, []string{"timer 5h0m0s"}, o.runs)
}

func TestFailingMessageBacksOffOnWorldsClock(t *testing.T) {
	o := newOffice(t)
	o.actions["bad"] = func(*entity.Context) error { return errors.New("database is down") }
	o.send(func(c *entity.Context) {
		o.note.Post(c, "b", "follower", entity.After(o.note.Post(c, "a", "bad")))
		o.note.Post(c, "a", "timer", entity.At(c.Now().Add(5*time.Second)))
	})
	require.NoError(t, o.Advance(3*time.Minute))
	require.Equal(t, []string{"bad 0s", "bad 1s", "bad 3s", "timer 5s", "bad 7s", "bad 15s", "bad 31s", "bad 1m3s", "bad 2m3s"}, o.runs)
	require.Equal(t, 8, o.pending("a")[0].Failures)
	require.ErrorIs(t, entitytest.FireMessage(t.Context(), o.World, o.pending("b")[0].Ticket), paxoskv.ErrIndeterminate)

	o.actions["bad"], o.runs = nil, nil
	require.NoError(t, o.Advance(time.Minute))
	require.Equal(t, []string{"bad 3m3s", "follower 3m3s"}, o.runs)
	require.Equal(t, []string{"timer", "bad"}, o.notes("a"))
}

func TestMessagesWaitWhileTheirReceiverIsUnavailable(t *testing.T) {
	o := newOffice(t)
	o.Fail(o.kind.Kind, "a", entity.ErrUnavailable)
	o.send(func(c *entity.Context) { o.note.Post(c, "a", "message") })
	require.NoError(t, o.Advance(time.Hour))
	require.Zero(t, o.pending("a")[0].Failures)

	o.Fail(o.kind.Kind, "a", nil)
	require.NoError(t, o.Advance(time.Hour))
	require.Equal(t, []string{"message 1h0m0s"}, o.runs)
}

func TestReceiptsExpireOnWorldsClock(t *testing.T) {
	o := newOffice(t)
	until, retention := entity.Key{ID: "until", Until: o.Now().Add(time.Hour)}, entity.Key{ID: "retention", Retention: time.Hour}
	call := func(key entity.Key) (int, error) { return o.note.OnceAs(t.Context(), o.World, key.ID, "call", key) }
	for _, d := range []time.Duration{0, time.Hour + 29*time.Second} {
		require.NoError(t, o.Advance(d))
		for _, key := range []entity.Key{until, retention} {
			count, err := call(key)
			require.NoError(t, err)
			require.Equal(t, 1, count)
		}
	}
	require.NoError(t, o.Advance(time.Minute))
	_, err := call(until)
	require.ErrorIs(t, err, entity.ErrExpired)
	count, err := call(retention)
	require.NoError(t, err)
	require.Equal(t, 2, count, "the call counts as new")
}

func TestFailNextSaveDiscardsOneRun(t *testing.T) {
	for name, c := range map[string]struct {
		send        func(*office) error
		err         error
		runs, saves int
	}{
		"keyed call": {runs: 2, saves: 1, send: func(o *office) error {
			_, err := o.note.Once(o.t.Context(), o.World, "sender", "alarm")
			return err
		}},
		"message": {runs: 2, saves: 1, send: func(o *office) error { return o.Advance(time.Minute) }},
		"alarm":   {runs: 2, saves: 1, send: func(o *office) error { return o.Advance(time.Minute) }},
		"cast":    {runs: 1, send: func(o *office) error { return o.note.Cast(o.t.Context(), o.World, "sender", "alarm") }},
		"call": {runs: 1, err: paxoskv.ErrIndeterminate, send: func(o *office) error {
			_, err := o.note(o.t.Context(), o.World, "sender", "alarm")
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOffice(t)
			var tokens []uint64
			o.actions["alarm"] = func(c *entity.Context) error {
				tokens = append(tokens, c.Token())
				o.note.Post(c, "b", "effect")
				return nil
			}
			o.send(func(ctx *entity.Context) {
				if name == "alarm" {
					ctx.SetAlarm(ctx.Now().Add(time.Minute))
				} else {
					o.note.Post(ctx, ctx.ID, "alarm", entity.At(ctx.Now().Add(time.Minute)))
				}
			})
			o.FailNextSave(o.kind.Kind, "sender")
			require.ErrorIs(t, c.send(o), c.err)
			require.Len(t, tokens, c.runs)
			require.IsIncreasing(t, tokens, "a new instance repeats the run")
			require.Len(t, o.notes("sender"), 1+c.saves)
			require.Len(t, o.notes("b"), c.saves)
		})
	}
}

func TestFailNextSaveDiscardsReceiptOfRejection(t *testing.T) {
	o := newOffice(t)
	o.actions["call"] = func(*entity.Context) error {
		o.actions["call"] = nil
		return entity.Error("not_yet")
	}
	o.FailNextSave(o.kind.Kind, "a")
	_, err := o.note.Once(t.Context(), o.World, "a", "call")
	require.NoError(t, err)
	require.Len(t, o.runs, 2)
}

func TestEndlessChainOfMessagesFailsTheTest(t *testing.T) {
	test, kind := &failures{TB: t}, &entity.Type[int]{Repeatable: true}
	var ping entity.Method[any, any]
	ping = entity.Handle(kind, "ping", func(_ *int, c *entity.Context, _ any) (any, error) {
		ping.Post(c, c.ID, nil)
		return nil, nil
	})
	_, err := ping(t.Context(), entitytest.New(test), "a", nil)
	require.NoError(t, err)
	require.Len(t, test.texts, 1)
	require.Contains(t, test.texts[0], "cycle")
}

func TestTimerRunsTheCodeThatHasLastSavedItsEntity(t *testing.T) {
	o := newOffice(t)
	o.send(func(c *entity.Context) { o.note.Post(c, "a", "timer", entity.At(c.Now().Add(time.Hour))) })
	newer := &entity.Type[[]string]{Kind: entity.Kind{Name: o.kind.Name, Version: 1}, Repeatable: true}
	note := entity.Handle(newer, "note", func(notes *[]string, _ *entity.Context, text string) (any, error) {
		*notes = append(*notes, "new "+text)
		return nil, nil
	})
	_, err := note(t.Context(), o.World, "a", "call")
	require.NoError(t, err)
	o.send(func(c *entity.Context) { o.note.Post(c, "a", "message") })
	require.NoError(t, o.Advance(time.Hour))
	require.Equal(t, []string{"new call", "new message", "new timer"}, entitytest.State(o.World, newer, "a"))
}

func TestConcurrentDuplicatesPostOneMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := entitytest.New(t)
		var callers sync.WaitGroup
		for i := range 50 {
			callers.Go(func() {
				key := entity.Key{ID: "booking", Retention: time.Hour}
				_, err := reserve.OnceAs(t.Context(), w, fmt.Sprint(i%5), "ann", key)
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		require.Equal(t, 5*-30, entitytest.State(w, wallets, "ann").Balance)
	})
}

func TestStateLimitAppliesOnlyToTransactions(t *testing.T) {
	o := newOffice(t)
	entitytest.SetState(o.World, o.kind, "a", []string{strings.Repeat("x", 900<<10)})
	_, err := o.note.Once(t.Context(), o.World, "a", "keyed")
	require.ErrorIs(t, err, entity.ErrFailed)
	require.ErrorContains(t, err, "state_bytes")
	count, err := o.note(t.Context(), o.World, "a", "plain")
	require.NoError(t, err)
	require.Equal(t, 2, count)
}
