package bucket

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/storetest"
	"github.com/paxoskv/paxoskv/term"
)

var errGone = errors.New("gone")

// The first put of a key gets its value chosen; later ones get that value.
func TestPut(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	first, err := Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 1})
	require.NoError(t, err)
	require.True(t, first.Created)
	again, err := Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 2})
	require.NoError(t, err)
	require.False(t, again.Created)
	require.Equal(t, first.Value, again.Value)
	for _, bad := range []store.Query{{Key: func() {}}, {Key: 1, Value: func() {}}} {
		_, err = Propose(t.Context(), h.Bucket, bad)
		require.ErrorIs(t, err, term.ErrBadTerm)
	}
}

// Requests that ask the members are timed; those answered from memory are not.
func TestTimes(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	for _, request := range []struct {
		do         func(context.Context, *store.Bucket, store.Query) (store.Answer, error)
		key        string
		puts, gets uint64
	}{{Propose, "k", 1, 0}, {Read, "k", 1, 0}, {Propose, "k", 1, 0}, {Read, "other", 1, 1}} {
		_, err := request.do(context.Background(), h.Bucket, store.Query{Key: request.key, Value: 1})
		require.True(t, err == nil || errors.Is(err, status.ErrNotFound))
		require.Equal(t, request.puts, h.Stats.PutTime.Read().Total())
		require.Equal(t, request.gets, h.Stats.GetTime.Read().Total())
	}
}

// Requests are refused while too many are running.
func TestBusy(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	all, err := h.Admit(&h.Stats.PutTime, store.DefaultLimits.UnderWay-4<<10)
	require.NoError(t, err)
	_, err = Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 1})
	require.ErrorIs(t, err, status.ErrBusy)
	_, err = Read(t.Context(), h.Bucket, store.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrBusy)
	require.EqualValues(t, 2, h.Stats.Busy.Load())
	all.End()
	_, err = Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 1})
	require.NoError(t, err)
	again, err := h.Admit(&h.Stats.PutTime, store.DefaultLimits.UnderWay-4<<10)
	require.NoError(t, err, "every request has ended")
	again.End()
}

// A put of a key that its node holds for ever is answered at once, even if hundreds of
// other puts wait there because nothing can be decided.
func TestPutOfAKnownKeyNeedsNobody(t *testing.T) {
	n, bs := storetest.NewNet(t, 3, 3, nil)
	first, err := Propose(context.Background(), bs[0], store.Query{Key: "known", Value: 1})
	require.NoError(t, err)
	n.Mute(bs[0], bs[1], true)
	n.Mute(bs[0], bs[2], true)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for i := range 300 {
		go BeginPut(ctx, bs[0], store.Query{Key: i, Value: i}, Sender{}).Wait(ctx)
	}
	again, err := Propose(t.Context(), bs[0], store.Query{Key: "known", Value: 2})
	require.NoError(t, err)
	require.Equal(t, first.Rev, again.Rev)
	_, err = Propose(t.Context(), bs[0], store.Query{Key: "known", Value: 3})
	require.NoError(t, err)
	require.NotZero(t, bs[0].Store().Stats.PutsKnown.Load())
	require.Zero(t, bs[0].Store().Stats.GetsKnown.Load(), "it counts as a put")
}

// The overhead of a binary, as a key and as a value.
const (
	keyHead   = 6
	valueHead = 6
)

// A key, a value or ties at a limit are accepted. Anything beyond it is refused by a put
// and, for the key, by a get.
func TestTooLarge(t *testing.T) {
	h := storetest.Alone(t, store.Options{Limits: store.Limits{Key: 1000, Value: 2000, Ties: 3}})
	key, value := make([]byte, 1000-keyHead), make([]byte, 2000-valueHead)
	later := time.Now().Add(time.Hour)
	toKeys := func(keys ...any) store.Query {
		q := store.Query{Key: 1, Value: 1}
		for _, k := range keys {
			q.Tie(store.TieToKey(k))
		}
		return q
	}
	for name, c := range map[string]struct {
		q    store.Query
		want string
	}{
		"key":          {store.Query{Key: make([]byte, len(key)+1), Value: 1}, "a key of 1001 bytes, and at most 1000"},
		"value":        {store.Query{Key: 1, Value: make([]byte, len(value)+1)}, "a value of 2001 bytes, and at most 2000"},
		"ties":         {store.Query{Key: 1, Value: 1, Ties: make([]paxos.Tie, 4)}, "tied to 4 things, and at most 3"},
		"key of a tie": {toKeys(make([]byte, 2000)), "a key of"},
		"keys of ties": {toKeys(make([]byte, 600), make([]byte, 600)), "together"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Propose(t.Context(), h.Bucket, c.q)
			require.ErrorIs(t, err, status.ErrTooLarge)
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := Read(t.Context(), h.Bucket, store.Query{Key: make([]byte, 2000)})
	require.ErrorIs(t, err, status.ErrTooLarge)
	a, err := Propose(t.Context(), h.Bucket, store.Query{Key: key, Value: value, Ties: append(storetest.Nodes(h.Name(), h.Name()), storetest.Until(later)...)})
	require.NoError(t, err)
	require.True(t, a.Created)
	_, err = Read(t.Context(), h.Bucket, store.Query{Key: 1})
	require.ErrorIs(t, err, status.ErrNotFound, "nothing of what was refused was put")
}

// An entry with ties is given up by its rev. One that came later stays, and so does one without ties.
func TestRelease(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	release := func(key any, rev paxos.Rev) error { return Release(t.Context(), h.Bucket, store.Query{Key: key}, rev) }
	tied := store.Query{Key: "k", Value: 1, Ties: storetest.Until(time.Now().Add(time.Hour))}
	first, err := Propose(t.Context(), h.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, release("k", first.Rev))
	_, err = Read(t.Context(), h.Bucket, store.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrNotFound)
	require.NoError(t, release("k", first.Rev), "once more")

	later, err := Propose(t.Context(), h.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, release("k", first.Rev))
	still, err := Read(t.Context(), h.Bucket, store.Query{Key: "k"})
	require.NoError(t, err)
	require.Equal(t, later.Rev, still.Rev)

	stays, err := Propose(t.Context(), h.Bucket, store.Query{Key: "stays", Value: 1})
	require.NoError(t, err)
	require.ErrorIs(t, release("stays", stays.Rev), status.ErrRefused)
	require.ErrorIs(t, release(func() {}, stays.Rev), term.ErrBadTerm)
}

// The first attempt's entry was chosen and erased, and the key now has a permanent value. The retry must not
// report that its put had no effect.
func TestRetryOfErasedPutIsIndeterminateAfterPermanentPut(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	tied := store.Query{Key: "k", Value: 1, Ties: storetest.Until(time.Now().Add(time.Hour))}
	first, err := Propose(t.Context(), h.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, Release(t.Context(), h.Bucket, tied, first.Rev))
	_, err = Propose(t.Context(), h.Bucket, store.Query{Key: "k", Value: 2})
	require.NoError(t, err)

	tied.Earlier = paxos.Window{From: first.Rev.Counter - 1, To: first.Rev.Counter}
	_, err = Propose(t.Context(), h.Bucket, tied)
	require.ErrorIs(t, err, status.ErrIndeterminate)
}
