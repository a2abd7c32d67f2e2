package entity_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// clusterOptions has a limit on values, or the default one for 0.
func clusterOptions(valueLimit int) (o paxoskvtest.Options) {
	o.Store.Limits.Value = valueLimit
	return o
}

type padded struct {
	Padding []byte
	Timers  []entity.Ticket
}

// resizing is a request for a padded. Its zero value changes nothing.
type resizing struct {
	// Padding is the new size of the state, unless it is 0.
	Padding int
	// Timers is the number of timers to post, and TimerBytes the size of each.
	Timers, TimerBytes int
	Cancels, Deletes   bool
}

// resizer is a kind of padded entities, in a cluster or in a World.
type resizer struct {
	*testing.T
	ctx    context.Context
	on     entity.Local
	kind   *entity.Type[padded]
	resize entity.Method[resizing, int]
	// forward posts its request to the entity a.
	forward entity.Method[resizing, entity.Ticket]
}

// inClusterAndWorld runs a test in both, with a limit on values unless that is 0.
func inClusterAndWorld(t *testing.T, valueLimit int, test func(*resizer)) {
	t.Parallel()
	t.Run("cluster", func(t *testing.T) {
		r := newResizer(t)
		f := startWith(t, 1, r.kind.Kind, clusterOptions(valueLimit))
		f.supervise(0, r.kind.Host())
		r.on = f.Node(0)
		test(r)
	})
	t.Run("World", func(t *testing.T) {
		r, w := newResizer(t), entitytest.New(t)
		w.SetValueLimit(valueLimit)
		r.on = w
		test(r)
	})
}

func newResizer(t *testing.T) *resizer {
	r := &resizer{T: t, ctx: apptest.Context(t), kind: &entity.Type[padded]{Kind: entity.Kind{Name: "counters"}, Repeatable: true, Batch: true}}
	ignore := entity.Handle(r.kind, "ignore", func(*padded, *entity.Context, []byte) (any, error) { return nil, nil })
	r.resize = entity.Handle(r.kind, "resize", func(s *padded, c *entity.Context, q resizing) (int, error) {
		if q.Padding > 0 {
			s.Padding = make([]byte, q.Padding)
		}
		for range q.Timers {
			s.Timers = append(s.Timers, ignore.Post(c, c.ID, make([]byte, q.TimerBytes), entity.At(c.Now().Add(time.Hour))))
		}
		for i := 0; q.Cancels && i < len(s.Timers); i++ {
			c.Cancel(s.Timers[i])
		}
		if q.Deletes {
			c.Delete()
		}
		return len(s.Padding), nil
	})
	r.forward = entity.Handle(r.kind, "forward", func(_ *padded, c *entity.Context, q resizing) (entity.Ticket, error) {
		return r.resize.Post(c, "a", q), nil
	})
	return r
}

func (r *resizer) call(q resizing) error {
	_, err := r.resize(r.ctx, r.on, "a", q)
	return err
}

func (r *resizer) onceAs(key string, q resizing) error {
	_, err := r.resize.OnceAs(r.ctx, r.on, "a", q, entity.Key{ID: key, Retention: time.Hour})
	return err
}

// post sends a message, and returns the cause of its failure, or "" once it has ended.
func (r *resizer) post(q resizing) (ticket entity.Ticket, cause string) {
	ticket, err := r.forward(r.ctx, r.on, "sender", q)
	require.NoError(r, err)
	expect.Eventually(r, "the message has ended or failed", func() bool {
		pending, err := entitytest.Pending(r.ctx, r.on, r.kind.Kind, "a")
		require.NoError(r, err)
		if len(pending) > 0 {
			cause = pending[0].Error
		}
		return len(pending) == 0 || cause != ""
	})
	return ticket, cause
}

func (r *resizer) requireSize(want int) {
	r.Helper()
	require.NoError(r, entitytest.Stop(r.ctx, r.on, r.kind.Kind, "a"))
	size, err := r.resize(r.ctx, r.on, "a", resizing{})
	require.NoError(r, err)
	require.Equal(r, want, size)
}

func (r *resizer) requireFailure(err error, limit string) {
	r.Helper()
	require.ErrorIs(r, err, entity.ErrFailed)
	require.ErrorContains(r, err, limit)
}

func TestLargeStateShrinksInTransaction(t *testing.T) {
	const large = 3_000_000
	inClusterAndWorld(t, 0, func(r *resizer) {
		require.NoError(r, r.call(resizing{Padding: large}))
		require.NoError(r, r.onceAs("keep", resizing{}))
		r.requireFailure(r.onceAs("grow", resizing{Padding: large + 1}), "state_bytes")
		require.NoError(r, r.onceAs("shrink", resizing{Padding: large - 1}))
		for _, q := range []resizing{{}, {Padding: large - 2}} {
			_, cause := r.post(q)
			require.Empty(r, cause)
		}
		r.requireSize(large - 2)
		require.NoError(r, r.onceAs("delete", resizing{Deletes: true}))
		r.requireSize(0)
	})
}

func TestStateWithoutRoomForReceiptNamesLimitAndRemedy(t *testing.T) {
	const limit = 64 << 10
	inClusterAndWorld(t, limit, func(r *resizer) {
		require.NoError(r, r.call(resizing{Padding: limit * 3 / 4}))
		err := r.onceAs("key", resizing{})
		require.ErrorIs(r, err, paxoskv.ErrTooLarge)
		require.NotErrorIs(r, err, paxoskv.ErrIndeterminate)
		require.Regexp(r, "state.*limit value.*plain call", err.Error())
		ticket, cause := r.post(resizing{})
		require.Regexp(r, "state.*limit value.*plain call", cause)

		require.NoError(r, r.call(resizing{Padding: limit / 4}))
		require.NoError(r, r.onceAs("key", resizing{}))
		if err := entitytest.FireMessage(r.ctx, r.on, ticket); err != nil {
			require.ErrorIs(r, err, entitytest.ErrNoMessage) // its backoff has ended
		}
	})
}

func TestMessagesOfOneSaveAreLimited(t *testing.T) {
	const timerBytes = 60 << 10
	inClusterAndWorld(t, 0, func(r *resizer) {
		r.requireFailure(r.call(resizing{Timers: 40, TimerBytes: timerBytes}), "transaction")
		for range 2 {
			require.NoError(r, r.call(resizing{Timers: 20, TimerBytes: timerBytes}))
		}
		r.requireFailure(r.call(resizing{Cancels: true}), "transaction")
		pending, err := entitytest.Pending(r.ctx, r.on, r.kind.Kind, "a")
		require.NoError(r, err)
		require.Len(r, pending, 40)
	})
}

func TestStateIsLimitedByTheValueLimit(t *testing.T) {
	for name, limit := range map[string]int{"default": 0, "lower": 4096} {
		t.Run(name, func(t *testing.T) {
			inClusterAndWorld(t, limit, func(r *resizer) {
				if limit == 0 {
					r.requireFailure(r.call(resizing{Padding: 16 << 20}), "16777216")
					return
				}
				fitting := limit - 2 - len(rawTerm(r.T, `#{'Padding'=><<>>,'Timers'=>[]}`))
				require.NoError(r, r.call(resizing{Padding: fitting}))
				r.requireFailure(r.call(resizing{Padding: fitting + 1}), "4096")
			})
		})
	}
}

func TestTransactionKeepsLargeUnknownField(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		unknown := `unknown=><<"` + strings.Repeat("x", 1_000_000) + `">>`
		r.plantState(`#{text=><<"a">>,next=>nil,extra=>nil,` + unknown + `}`)
		_, err := r.onceAs("same size", writeNote("b", time.Time{}))
		require.NoError(t, err)
		_, err = r.onceAs("larger", appendText("c"))
		require.ErrorIs(t, err, entity.ErrFailed, "a save has dropped a field to fit")
		require.Regexp(t, "state_bytes.*does not know", err.Error())
		r.send("a", appendText("c"))
		r.log.await(t, "message failed")
		r.checkState(`#{text=><<"b">>,next=>nil,extra=>nil,` + unknown + `}`)
	})
}
