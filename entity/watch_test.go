package entity_test

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

type parcel struct {
	Place     string     `etf:"place"`
	Delivered *time.Time `etf:"delivered"`
}

// parcelWatch is a cluster without hosts, whose node 0 watches the parcel "a".
type parcelWatch struct {
	*fixture
	parcels *entity.Type[parcel]
	next    func() (*parcel, error, bool)
	cancel  context.CancelFunc
}

func watchParcel(t *testing.T, nodes int) *parcelWatch {
	f := startWith(t, nodes, entity.Kind{}, paxoskvtest.Options{})
	parcels := &entity.Type[parcel]{Kind: f.Kind, Alarm: func(*parcel, *entity.Context) error { return nil }}
	ctx, cancel := context.WithCancel(apptest.Context(t))
	next, stop := iter.Pull2(parcels.Watch(ctx, f.Store(0).Bucket("other").Text().WithPrefix("other"), "a"))
	t.Cleanup(stop)
	return &parcelWatch{f, parcels, next, cancel}
}

func (w *parcelWatch) requireNext(want *parcel, wantErr error) {
	w.t.Helper()
	state, err, ok := w.next()
	require.True(w.t, ok)
	require.ErrorIs(w.t, err, wantErr)
	require.Equal(w.t, want, state)
}

// write replaces the record from node i.
func (w *parcelWatch) write(i int, record string) {
	_, err := w.Store(i).Set(apptest.Context(w.t), w.key("a"), rawTerm(w.t, record))
	require.NoError(w.t, err)
}

func TestWatchReportsSavesAndDeletesButNoMovesOrAlarms(t *testing.T) {
	t.Parallel()
	w, ctx := watchParcel(t, 3), apptest.Context(t)
	scan := entity.Handle(w.parcels, "scan", func(p *parcel, c *entity.Context, place string) (any, error) {
		p.Place = place
		c.SetAlarm(c.Now().Add(time.Hour))
		return nil, nil
	})
	scanOn := func(i int, place string) {
		_, err := scan(ctx, w.Store(i), "a", place)
		require.NoError(t, err)
	}
	w.requireNext(nil, nil)
	first, err := w.Node(1).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(w.parcels.Host()))
	require.NoError(t, err)
	scanOn(1, "depot")
	w.requireNext(&parcel{Place: "depot"}, nil)

	require.NoError(t, first.Exit("shutdown"))
	expect.Eventually(t, "the release", func() bool { return w.storedRecord("a").Idle })
	w.supervise(2, w.parcels.Host())
	for state, err := range w.parcels.Watch(ctx, w.Store(2), "a") {
		require.NoError(t, err)
		require.Equal(t, &parcel{Place: "depot"}, state)
		break
	}
	require.True(t, w.storedRecord("a").Idle, "a watch starts no entity")
	scanOn(2, "depot") // changes the owner and the alarm
	scanOn(2, "van")
	w.requireNext(&parcel{Place: "van"}, nil)

	require.NoError(t, w.parcels.Delete(ctx, w.Store(2), "a"))
	w.requireNext(nil, nil)
	scanOn(2, "van")
	w.requireNext(&parcel{Place: "van"}, nil)
}

func TestWatchLoadsElixirStatesAndContinuesAfterMisfit(t *testing.T) {
	t.Parallel()
	w := watchParcel(t, 1)
	w.write(0, `{idle, #{'__struct__' => 'Elixir.Parcel', place => <<"depot">>, delivered => nil}}`)
	w.requireNext(&parcel{Place: "depot"}, nil)
	w.write(0, `{idle, #{place => <<"depot">>, delivered => nil, weight => 3}}`)
	w.write(0, `{idle, #{place => 1.5}}`)
	w.requireNext(nil, term.ErrMisfit)
	w.write(0, `{wanted, #{place => 1.5}}`)
	w.write(0, `no_record`)
	w.requireNext(nil, paxoskv.ErrRefused)
	w.write(0, `{idle, #{place => <<"depot">>}}`)
	w.requireNext(&parcel{Place: "depot"}, nil)
	w.write(0, `{idle}`)
	w.requireNext(nil, nil)
}

func TestSlowWatchSkipsToLatestState(t *testing.T) {
	t.Parallel()
	const saves = 3000
	w := watchParcel(t, 1)
	w.requireNext(nil, nil)
	for i := range saves + 1 {
		w.write(0, fmt.Sprintf(`{idle, #{place => <<"%04d">>}}`, i))
	}
	received := 0
	for last := ""; last != fmt.Sprint(saves); received++ {
		state, err, _ := w.next()
		require.NoError(t, err)
		require.NotNil(t, state, "an overflow is no deletion")
		require.Greater(t, state.Place, last)
		last = state.Place
	}
	require.Less(t, received, saves, "the queue must overflow")
}

func TestWatchReportsDeletionDuringPartition(t *testing.T) {
	t.Parallel()
	w := watchParcel(t, 3)
	w.write(1, `{idle, #{place => <<"depot">>}}`)
	w.requireNext(&parcel{Place: "depot"}, nil)
	record := w.storedEntry("a")
	w.Partition(0)
	require.NoError(t, w.Store(1).Delete(apptest.Context(t), record))
	w.Heal()
	w.requireNext(nil, nil)
}

func TestWatchEndsWithItsCause(t *testing.T) {
	t.Parallel()
	for cause, end := range map[error]func(*parcelWatch){
		context.Canceled:  func(w *parcelWatch) { w.cancel() },
		paxoskv.ErrClosed: func(w *parcelWatch) { w.Stop(0) },
	} {
		w := watchParcel(t, 1)
		w.requireNext(nil, nil)
		end(w)
		w.requireNext(nil, cause)
		_, _, continues := w.next()
		require.False(t, continues)
	}
}
