package entitytest_test

import (
	"context"
	"fmt"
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

// A subscription appends a line to the journal once in each period.
type subscription struct {
	Period time.Duration
	Bills  int
}

var (
	journals      = &entity.Type[[]string]{Kind: entity.Kind{Name: "journals"}}
	subscriptions = &entity.Type[subscription]{Kind: entity.Kind{Name: "subscriptions"}, Alarm: (*subscription).bill}

	appendLine = entity.Handle(journals, "append", func(lines *[]string, _ *entity.Context, line string) (any, error) {
		*lines = append(*lines, line)
		return nil, nil
	})
	subscribe = entity.Handle(subscriptions, "subscribe", (*subscription).start)
	cancel    = entity.Handle(subscriptions, "cancel", func(_ *subscription, c *entity.Context, _ any) (any, error) {
		c.Delete()
		return nil, nil
	})
	// relay calls the journals with the given ids through one another. The last one casts to
	// itself.
	relay entity.Method[[]string, any]
)

func init() {
	relay = entity.Handle(journals, "relay", func(lines *[]string, c *entity.Context, ids []string) (any, error) {
		*lines = append(*lines, "relayed")
		if len(ids) == 0 {
			return nil, appendLine.Cast(c, c, c.ID, "cast")
		}
		return relay(c, c, ids[0], ids[1:])
	})
}

func (s *subscription) start(c *entity.Context, period time.Duration) (any, error) {
	s.Period = period
	c.SetAlarm(c.Now().Add(period))
	return nil, nil
}

func (s *subscription) bill(c *entity.Context) error {
	s.Bills++
	c.SetAlarm(c.Now().Add(s.Period))
	_, err := appendLine(c, c, "main", c.ID+c.Now().Format(" 15h"))
	return err
}

func TestAdvanceFiresAlarmsInOrder(t *testing.T) {
	w := entitytest.New(t)
	start := w.Now()
	require.NoError(t, subscribe.Cast(t.Context(), w, "a", 2*time.Hour))
	require.NoError(t, subscribe.Cast(t.Context(), w, "b", 3*time.Hour))
	require.NoError(t, w.Advance(7*time.Hour))
	require.Equal(t, []string{"a 02h", "b 03h", "a 04h", "a 06h", "b 06h"}, entitytest.State(w, journals, "main"))
	require.Equal(t, start.Add(7*time.Hour), w.Now())
	require.Equal(t, start.Add(8*time.Hour), w.Alarm(subscriptions.Kind, "a"))

	require.NoError(t, subscribe.Cast(t.Context(), w, "c", time.Hour))
	require.NoError(t, cancel.Cast(t.Context(), w, "c", nil))
	require.Zero(t, entitytest.State(w, subscriptions, "c"))
	require.ErrorIs(t, entitytest.FireAlarm(t.Context(), w, subscriptions.Kind, "c"), entitytest.ErrNoAlarm)
}

func TestForceDeleteErasesStateAndAlarm(t *testing.T) {
	w := entitytest.New(t)
	require.NoError(t, subscribe.Cast(t.Context(), w, "a", time.Hour))
	require.NotZero(t, w.Alarm(subscriptions.Kind, "a"))
	require.NoError(t, subscriptions.ForceDelete(t.Context(), w, "a"))
	require.Zero(t, entitytest.State(w, subscriptions, "a"))
	require.Zero(t, w.Alarm(subscriptions.Kind, "a"))
}

func TestFailedAlarmIsUndoneAndStaysPending(t *testing.T) {
	w := entitytest.New(t)
	entitytest.SetState(w, subscriptions, "a", subscription{Bills: 5})
	require.NoError(t, subscribe.Cast(t.Context(), w, "a", time.Hour))
	w.Fail(journals.Kind, "main", paxoskv.ErrBusy)
	require.ErrorIs(t, w.Advance(9*time.Hour), entity.ErrFailed)
	require.Equal(t, 5, entitytest.State(w, subscriptions, "a").Bills)

	w.Fail(journals.Kind, "main", nil)
	w.SetTime(w.Now().Add(2 * time.Hour))
	require.NoError(t, w.Advance(0))
	require.NoError(t, entitytest.FireAlarm(t.Context(), w, subscriptions.Kind, "a"))
	require.Equal(t, []string{"a 03h", "a 04h"}, entitytest.State(w, journals, "main"))
}

func TestAlarmEndsWithItsSaveUnlessItIsSetAgain(t *testing.T) {
	w, kind := entitytest.New(t), &entity.Type[bool]{}
	set := entity.Handle(kind, "set", func(repeats *bool, c *entity.Context, next bool) (any, error) {
		*repeats = next
		c.SetAlarm(c.Now())
		return nil, nil
	})
	_, err := set(t.Context(), w, "a", false)
	require.ErrorContains(t, err, "set Type.Alarm")
	kind.Alarm = func(repeats *bool, c *entity.Context) error {
		if *repeats {
			c.SetAlarm(c.Now())
		}
		return nil
	}
	require.NoError(t, set.Cast(t.Context(), w, "a", true))
	require.ErrorContains(t, w.Advance(0), "still due")
	require.NoError(t, set.Cast(t.Context(), w, "a", false))
	require.NoError(t, w.Advance(0))
	require.Zero(t, w.Alarm(kind.Kind, "a"))
}

func TestCastFollowsHandlerAndCycleTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := entitytest.New(t)
		_, err := relay(t.Context(), w, "a", []string{"b", "a"})
		require.ErrorContains(t, err, context.DeadlineExceeded.Error())
		_, err = relay(t.Context(), w, "a", []string{"b"})
		require.NoError(t, err)
		require.Equal(t, []string{"relayed", "cast"}, entitytest.State(w, journals, "b"))
	})
}

func TestWorldSerializesConcurrentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := entitytest.New(t)
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				_, err := relay(t.Context(), w, "a", nil)
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		require.Len(t, entitytest.State(w, journals, "a"), 100)
	})
}

func TestWorldRunsTwoVersionsOfAKind(t *testing.T) {
	type next struct {
		Period        time.Duration
		Bills, Refund int
	}
	w, newer := entitytest.New(t), &entity.Type[next]{Kind: subscriptions.Kind}
	entitytest.SetState(w, newer, "a", next{Refund: 3})
	_, err := subscribe(t.Context(), w, "a", time.Hour)
	require.NoError(t, err)
	require.Equal(t, next{Period: time.Hour, Refund: 3}, entitytest.State(w, newer, "a"))

	newer.Version = 1
	entitytest.SetState(w, newer, "a", next{Refund: 3})
	_, err = subscribe(t.Context(), w, "a", time.Hour)
	require.ErrorIs(t, err, entity.ErrStartFailed)
}

// failures records the errors that would fail a test.
type failures struct {
	testing.TB
	texts []string
}

func (f *failures) Error(args ...any) { f.texts = append(f.texts, fmt.Sprint(args...)) }

func TestWorldReportsReadOnlyHandlerThatChangesState(t *testing.T) {
	test, kind := &failures{TB: t}, &entity.Type[map[string]int]{Kind: entity.Kind{Name: "stocks"}}
	add := entity.HandleRead(kind, "add", func(stock *map[string]int, _ *entity.Context, n int) (int, error) {
		(*stock)["lamp"] += n
		return (*stock)["lamp"], nil
	})
	w := entitytest.New(test)
	entitytest.SetState(w, kind, "a", map[string]int{"lamp": 1})
	_, err := add(t.Context(), w, "a", 1)
	require.ErrorIs(t, err, entity.ErrFailed)
	n, err := add(t.Context(), w, "a", 0)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	require.Len(t, test.texts, 1)
	require.Contains(t, test.texts[0], `entity "a" of stocks: add: a read-only handler has changed its entity`)
}

func TestWorldRestartsInstanceWhenIdleAndAfterSetState(t *testing.T) {
	w, kind := entitytest.New(t), &entity.Type[int]{Kind: entity.Kind{Idle: time.Hour}}
	read := entity.HandleRead(kind, "token", func(_ *int, c *entity.Context, _ any) (uint64, error) { return c.Token(), nil })
	tokenAfter := func(d time.Duration) uint64 {
		require.NoError(t, w.Advance(d))
		token, err := read(t.Context(), w, "a", nil)
		require.NoError(t, err)
		return token
	}
	first := tokenAfter(0)
	for range 3 {
		require.Equal(t, first, tokenAfter(59*time.Minute))
	}
	second := tokenAfter(time.Hour)
	require.Greater(t, second, first)
	entitytest.SetState(w, kind, "a", 1)
	require.Greater(t, tokenAfter(0), second)
}
