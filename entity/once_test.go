package entity_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestReceiptOutlastsItsEntity(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	_, err := r.onceAs("paid", appendText("a"))
	require.NoError(t, err)
	_, err = r.onceAs("rejected", func(*note, *entity.Context) error { return errSoldOut })
	require.Equal(t, errSoldOut, err)
	require.NoError(t, r.Delete(r.ctx, r.Node(0), "a"))

	text, err := r.onceAs("paid", appendText("b"))
	require.NoError(t, err, "a repeated call has run again")
	require.Equal(t, "a", text, "a repeated call has run again")
	_, err = r.onceAs("rejected", appendText("c"))
	require.Equal(t, errSoldOut, err, "a duplicate has succeeded after a rejection")
	require.Empty(t, r.text("a"))
}

func TestDuplicatesWaitForTheCommitOfTheOriginal(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		busy := newGate(t)
		first := inBackground(func() (string, error) { return r.onceAs("other", onFirstRun(busy.pass, appendText("a"))) })
		busy.awaitEntered(t)
		var runs atomic.Int64
		var duplicates []pending
		for range 8 {
			duplicates = append(duplicates, inBackground(func() (string, error) {
				return r.onceAs("key", func(s *note, _ *entity.Context) error {
					runs.Add(1)
					s.Text += "b"
					return nil
				})
			}))
		}
		r.probe()
		busy.open()
		for _, duplicate := range duplicates {
			text, err := duplicate()
			require.EqualValues(t, 1, runs.Load(), "a duplicate has run beside its original")
			require.NoError(t, err)
			require.Equal(t, "ab", text)
		}
		_, err := first()
		require.NoError(t, err)
	})
}

// probe sends the entity a some expired calls, which need no handler. Requests that are on their
// way are thus likely to be queued and verified too, which a fault needs in order to show.
func (r *repeating) probe() {
	for range 20 {
		_, err := r.play.OnceAs(r.ctx, r.Node(0), "a", 0, entity.Key{ID: "probe", Until: time.Unix(1, 0)})
		require.ErrorIs(r.t, err, entity.ErrExpired)
	}
}

func TestKeyIsRefusedAfterItsTime(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	call := func(until time.Time) (string, error) {
		return r.play.OnceAs(r.ctx, r.Node(0), "a", r.registerAs("key", appendText("a")), entity.Key{ID: "key", Until: until})
	}
	_, err := call(time.Now().Add(-time.Second))
	require.ErrorIs(t, err, entity.ErrExpired, "a call has run after its time")
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate)

	until := time.Now().Add(time.Hour)
	_, err = call(until)
	require.NoError(t, err)
	receipt, err := r.Store(0).Get(r.ctx, entitykey.ReceiptKey(r.atom(), "a", "key"))
	require.NoError(t, err)
	require.Equal(t, until.Add(entitykey.ClockMargin).UnixMilli(), receipt.Ties.Until.UnixMilli(), "the receipt has another deadline")
	text, err := call(time.Now().Add(-time.Second))
	require.NoError(t, err, "the receipt is read before the time is checked")
	require.Equal(t, "a", text)
}

func TestInvalidKeyIsRefused(t *testing.T) {
	t.Parallel()
	n := newNotes(t)
	for want, keys := range map[error][]entity.Key{
		paxoskv.ErrTooLarge: {{ID: strings.Repeat("k", 257), Retention: time.Hour}},
		paxoskv.ErrInvalidValue: {{Retention: time.Hour}, {ID: "key"}, {ID: "key", Retention: -time.Hour},
			{ID: "key", Retention: 367 * 24 * time.Hour}, {ID: "key", Until: time.Unix(1<<60, 0)}},
	} {
		for _, key := range keys {
			_, err := n.run.OnceAs(n.ctx, nil, "a", nil, key)
			require.ErrorIs(t, err, want, key)
		}
	}
}

func TestKeyedCallNeedsRepeatable(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.script.Store(appendText("a"))
	_, err := n.run.Once(n.ctx, n.on, "a", nil)
	require.ErrorIs(t, err, entity.ErrNotRepeatable)
	require.Empty(t, n.text())
}

func TestStaleInstanceCommitsNothing(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		fence := func() { r.replaceRecord(map[string]any{}) }
		var runs atomic.Int64
		text, err := r.play.Once(r.ctx, r.Node(0), "a", r.register(onFirstRun(fence, func(s *note, c *entity.Context) error {
			runs.Add(1)
			s.Text += "a"
			r.post(c, "b", appendText("b"))
			return nil
		})))
		require.NoError(t, err)
		require.EqualValues(t, 2, runs.Load(), "a stale instance has committed")
		require.Equal(t, "a", text)
		r.awaitNoMessages()
		require.Equal(t, "b", r.text("b"))
	})
}

func TestKeyedCallIsRepeatedAfterCrashOfHost(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeatingWith(t, 3, false, paxoskvtest.Options{})
	id, handler := r.idOn(2), newGate(t)
	var runs atomic.Int64
	call := inBackground(func() (string, error) {
		return r.play.Once(r.ctx, r.Node(0), id, r.register(func(s *note, c *entity.Context) error {
			if runs.Add(1) == 1 {
				handler.pass()
			}
			s.Text += "a"
			return nil
		}))
	})
	handler.awaitEntered(t)
	r.Stop(2)
	text, err := call()
	require.NoError(t, err)
	require.Equal(t, "a", text)
}

func TestKeyedCallThatKillsItsInstanceStaysIndeterminate(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	r := startRepeating(t, false)
	var runs atomic.Int64
	_, err := r.onceAs("key", func(*note, *entity.Context) error {
		runs.Add(1)
		r.replaceRecord(map[string]any{})
		return nil
	})
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.EqualValues(t, 4, runs.Load())
}

func TestErrorAfterUncertainAttemptIsIndeterminate(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	_, err := r.onceAs("key", func(*note, *entity.Context) error {
		r.replaceRecord("no note") // the successor cannot start
		return nil
	})
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate, "an uncertain call is reported as not handled")
}

func TestCommitOutlastsTheTimeoutOfItsCall(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		handler, key := newGate(t), entity.Key{ID: "key", Retention: time.Hour}
		ctx, cancel := context.WithCancel(r.ctx)
		abandoned := inBackground(func() (string, error) {
			return r.play.OnceAs(ctx, r.Node(0), "a", r.registerAs(key.ID, onFirstRun(handler.pass, appendText("a"))), key)
		})
		handler.awaitEntered(t)
		cancel()
		_, err := abandoned()
		require.ErrorIs(t, err, paxoskv.ErrIndeterminate)

		repeated := inBackground(func() (string, error) { return r.onceAs(key.ID, appendText("b")) })
		r.probe()
		handler.open()
		text, err := repeated()
		require.NoError(t, err)
		require.Equal(t, "a", text)
		require.EqualValues(t, 1, r.stats(0).Entities.Of(r.Name).Starts.Load(), "the duplicate has killed the instance")
	})
}

func TestFullClusterRefusesKeyedCallWithoutReceipt(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Stored = apptest.Quota
	r := startRepeatingWith(t, 1, true, o)
	_, err := r.onceAs("first", appendText("a"))
	require.NoError(t, err)
	free := apptest.Fill(t, r.Store(0))

	text, err := r.onceAs("first", appendText("a"))
	require.NoError(t, err)
	require.Equal(t, "a", text)
	_, err = r.onceAs("second", appendText("b"))
	require.ErrorIs(t, err, paxoskv.ErrFull)
	require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)

	free()
	text, err = r.onceAs("second", appendText("b"))
	require.NoError(t, err)
	require.Equal(t, "ab", text)
}

func TestKeyedCallsShareTheirSyncs(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	const members, callers, callsEach = 3, 64, 20
	var o paxoskvtest.Options
	o.Store.DataDir = t.TempDir()
	r := startRepeatingWith(t, members, true, o)
	syncs := func() (n uint64) {
		for i := range members {
			n += r.stats(i).Commits.Load()
		}
		return n
	}
	request, before := r.register(appendText("a")), syncs()
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for range callsEach {
				_, err := r.play.Once(r.ctx, r.Node(i%members), "a", request)
				assert.NoError(t, err)
			}
		})
	}
	all.Wait()
	perCall := float64(syncs()-before) / members / (callers * callsEach)
	t.Logf("%.3f syncs per member and keyed call", perCall)
	require.Len(t, r.text("a"), callers*callsEach)
	require.Positive(t, perCall)
	require.LessOrEqual(t, perCall, 0.25)
}
