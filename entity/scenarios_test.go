package entity_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The scenarios of this file must give the same results in a World and in a cluster.

// everywhere runs a scenario in each place where handlers can run.
func everywhere(t *testing.T, scenario func(*testing.T, *notes)) {
	everywhereWith(t, func(*entity.Type[note]) {}, scenario)
}

func everywhereWith(t *testing.T, configure func(*entity.Type[note]), scenario func(*testing.T, *notes)) {
	t.Parallel()
	for place, start := range map[string]func(*notes){
		"world":   func(n *notes) { n.on = entitytest.New(n.t) },
		"cluster": (*notes).startCluster,
		"process with Batch": func(n *notes) {
			n.kind.Batch = true
			n.startCluster()
			n.pid(0, "a")
		},
	} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			n := newNotes(t)
			configure(n.kind)
			start(n)
			scenario(t, n)
		})
	}
}

func TestFailedHandlerChangesNothing(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
		token := n.token()
		misfit := entity.Handle(&entity.Type[note]{Kind: n.kind.Kind}, "new", func(*note, *entity.Context, fmt.Stringer) (any, error) { return nil, nil })
		for cause, fail := range map[string]script{
			"panic: bug":              func(*note, *entity.Context) error { panic("bug") },
			"nested":                  func(*note, *entity.Context) error { return fmt.Errorf("nested: %w", paxoskv.ErrIndeterminate) },
			"not deleted":             func(_ *note, c *entity.Context) error { c.Delete(); return errors.New("not deleted") },
			"cannot encode the state": func(s *note, _ *entity.Context) error { s.Extra = math.NaN(); return nil },
			"invalid alarm":           writeNote("changed", time.Now().AddDate(10000, 0, 0)),
			"its own entity":          func(_ *note, c *entity.Context) error { _, err := n.replace(c, c, c.ID, nil); return err },
			// A cluster lacks the handler, and a World cannot decode its argument.
			"_request": func(_ *note, c *entity.Context) error { _, err := misfit(c, c, "b", time.Second); return err },
		} {
			err := n.do(func(s *note, c *entity.Context) error {
				s.Text = "changed"
				c.SetAlarm(time.Time{})
				c.Stop()
				return fail(s, c)
			})
			require.ErrorIs(t, err, entity.ErrFailed, cause)
			require.ErrorContains(t, err, cause)
			require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
			require.Equal(t, "saved", n.text(), cause)
		}
		_, err := n.badReply(n.ctx, n.on, "a", nil)
		require.ErrorIs(t, err, entity.ErrFailed)
		require.Equal(t, "saved", n.text())
		require.Equal(t, errSoldOut, n.do(func(*note, *entity.Context) error { return fmt.Errorf("lamp: %w", errSoldOut) }))
		require.ErrorIs(t, n.do(func(*note, *entity.Context) error { return entity.ErrOldHosts }), entity.ErrOldHosts)
		require.Equal(t, token, n.token())
		require.NoError(t, n.fire(writeNote("fired", time.Time{})), "the alarm is still pending")
	})
}

func TestStateStaysInMemoryUntilInstanceStops(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		setNilMap := func(s *note, _ *entity.Context) error { s.Extra = map[string]int(nil); return nil }
		assign := func(s *note, _ *entity.Context) error {
			if held, isInMemory := s.Extra.(map[string]int); isInMemory {
				held["order"]++
			}
			return nil
		}
		require.NoError(t, n.do(setNilMap))
		require.ErrorContains(t, n.do(assign), "nil map")
		require.NoError(t, n.do(assign), "the failure has reloaded the state")

		require.NoError(t, n.do(setNilMap))
		require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
		require.NoError(t, n.do(assign))
	})
}

func TestTypedAlarmRepeatsUntilItSucceeds(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		at := time.Now().AddDate(100, 0, 0)
		require.NoError(t, n.do(writeNote("set", at)))
		require.NoError(t, entitytest.Stop(n.ctx, n.on, n.kind.Kind, "a"))
		require.ErrorIs(t, n.fire(func(s *note, _ *entity.Context) error { s.Text = "undone"; return gen.ServerStatusStop }), entity.ErrFailed)
		require.Equal(t, "set", n.text())
		require.NoError(t, n.fire(writeNote("set", at)), "the same time is a new alarm")
		describe := func(s *note, c *entity.Context) error {
			s.Text = fmt.Sprint(c.Alarm().IsZero(), c.Now().Before(at))
			return nil
		}
		require.NoError(t, n.fire(describe))
		require.Equal(t, "true false", n.text())
		require.ErrorIs(t, n.fire(nil), entitytest.ErrNoAlarm)
		require.NoError(t, n.do(describe))
		require.Equal(t, "true true", n.text(), "only the alarm's handler has its time")
	})
}

func TestHandlerStopsAndDeletesItsEntity(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		token := n.token()
		var deadline time.Time
		require.NoError(t, n.do(func(s *note, c *entity.Context) error {
			deadline, _ = c.Deadline()
			c.Stop()
			return writeNote(c.ID, c.Now().Add(time.Hour))(s, c)
		}))
		want, _ := n.ctx.Deadline()
		require.WithinDuration(t, want, deadline, 0)
		require.Equal(t, "a", n.text())
		require.Greater(t, n.token(), token)
		require.NoError(t, n.do(func(_ *note, c *entity.Context) error { c.Delete(); return nil }))
		require.Empty(t, n.text())
		require.ErrorIs(t, n.fire(nil), entitytest.ErrNoAlarm)
	})
}

func TestCastsPrecedeLaterRequests(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		n.script.Store(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errSoldOut })
		require.NoError(t, n.replace.Cast(n.ctx, n.on, "a", &note{Text: "cast"}))
		require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
		require.Equal(t, "cast", n.text())
		require.NoError(t, n.replace.Cast(n.ctx, n.on, "a", &note{Text: "deleted"}))
		require.NoError(t, n.kind.Delete(n.ctx, n.on, "a"))
		require.Empty(t, n.text())
	})
}

func TestUndeliveredRequestsReturnTheirErrors(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		_, err := n.replace(n.ctx, n.on, strings.Repeat("x", entitykey.MaxIDBytes+1), nil)
		require.ErrorIs(t, err, paxoskv.ErrTooLarge)
		misfit := entity.Handle(&entity.Type[note]{Kind: n.kind.Kind}, "replace", func(*note, *entity.Context, fmt.Stringer) (any, error) { return nil, nil })
		require.ErrorIs(t, misfit.Cast(n.ctx, n.on, "a", time.Second), entity.ErrBadRequest)
		ctx, cancel := context.WithCancel(n.ctx)
		cancel()
		require.ErrorIs(t, n.replace.Cast(ctx, n.on, "a", &note{Text: "late"}), entity.ErrUnavailable)
		require.Empty(t, n.text())
	})
}

func TestCallThatOutlastsItsCallerIsIndeterminate(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		ctx, cancel := context.WithCancel(n.ctx)
		returned := newGate(t)
		if n.fixture == nil { // a World runs the handler in the caller's goroutine
			returned.open()
		}
		n.script.Store(func(s *note, _ *entity.Context) error {
			cancel()
			returned.pass()
			s.Text = "saved"
			return nil
		})
		_, err := n.run(ctx, n.on, "a", nil)
		returned.open()
		require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
		require.Equal(t, "saved", n.text())
	})
}

func TestReadOnlyHandlerHasLatestState(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		require.NoError(t, n.do(writeNote("saved", time.Time{})))
		require.Error(t, n.do(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errSoldOut }))
		require.Equal(t, entity.Error("saved"), n.look(func(s *note, c *entity.Context) error {
			return cmp.Or[error](c.Flush(), entity.Error(s.Text))
		}))
	})
}

func TestDeadlineExpiresContextOfCastsAndAlarms(t *testing.T) {
	everywhereWith(t, func(k *entity.Type[note]) { k.Deadline = 10 * time.Millisecond }, func(t *testing.T, n *notes) {
		ended := make(chan bool, 2)
		wait := func(s *note, c *entity.Context) error {
			s.Text = "undone"
			<-c.Done()
			_, hasDeadline := c.Deadline()
			ended <- hasDeadline
			return c.Err()
		}
		require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
		require.Error(t, n.fire(wait))
		require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
		require.Equal(t, "saved", n.text())
		require.True(t, expect.Receive(t, "the alarm ends", ended))
		require.True(t, expect.Receive(t, "the cast ends", ended))
	})
}

func TestContextIsCanceledWhenHandlerReturns(t *testing.T) {
	everywhere(t, func(t *testing.T, n *notes) {
		var unused, child context.Context
		require.NoError(t, n.look(func(_ *note, c *entity.Context) error { unused = c; return nil }))
		require.NoError(t, n.look(func(_ *note, c *entity.Context) error {
			var cancel context.CancelFunc
			child, cancel = context.WithCancel(c)
			t.Cleanup(cancel)
			return child.Err()
		}))
		require.ErrorIs(t, context.Cause(unused), context.Canceled)
		require.ErrorIs(t, child.Err(), context.Canceled)
	})
}
