package api_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestTextHandleStoresStringsAsBinaries(t *testing.T) {
	t.Parallel()
	plain, ctx, ok := apptest.Handle(t, apptest.Store(t)), apptest.Context(t), succeeding(t)
	text := plain.Text()
	type server struct {
		Host  string
		Ports []int
		Tags  map[string]string
	}
	want := server{"é", []int{80, 90}, map[string]string{"b": "", "aa": "1"}}
	ok(text.Put(ctx, etf.Tuple{"server", 1}, want))
	require.Equal(t, `#{'Host' => <<"é"/utf8>>,'Ports' => "PZ",'Tags' => #{<<"aa">> => <<"1">>,<<"b">> => <<>>}}`,
		term.Format(ok(plain.Get(ctx, etf.Tuple{[]byte("server"), 1})).Raw))
	got, err := paxoskv.As[server](text.Get(ctx, etf.Tuple{"server", 1}))
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, etf.List{80, 90, 100}, ok(text.Put(ctx, "list", []int{80, 90, 100})).Value)
	_, err = plain.Get(ctx, "list")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
}

// Each call would miss the key, or return bytes, if it did not convert.
func TestEveryCallOfATextHandleConverts(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	plain, ctx, ok := apptest.Handle(t, n), apptest.Context(t), succeeding(t)
	text := plain.WithPrefix("p/").Text().Bucket("PaxosKV").WithValue("address")
	requireStored := func(key string, want any) {
		t.Helper()
		require.Equal(t, want, ok(plain.Get(ctx, []byte(key))).Value)
	}
	e := ok(text.Set(ctx, "p/a", "1", paxoskv.TTL(time.Hour)))
	e = ok(text.Swap(ctx, e, "2"))
	e = ok(text.RenewFor(ctx, e, 2*time.Hour))
	require.Equal(t, "23", ok(text.Update(ctx, "p/a", func(e paxoskv.Entry) (any, error) { return e.Value.(string) + "3", nil })).Value)
	requireStored("p/a", []byte("23"))
	tied := ok(text.Put(ctx, "p/b", "b", paxoskv.TiedToKey("p/a")))
	require.Equal(t, []any{"p/a"}, tied.Ties.Keys)
	info, err := text.Info(ctx, "p/b")
	require.NoError(t, err)
	require.Equal(t, "b", info.Value)

	require.Equal(t, 2, storetest.Count(t, text.Keys(ctx)))
	var listed []any
	for e, err := range text.Range(ctx, paxoskv.StartAfter("p/a")) {
		listed = append(listed, e.Key, e.Value, err)
	}
	require.Equal(t, []any{"p/b", "b", nil}, listed)
	one, err := text.Watch(ctx, "p/b")
	require.NoError(t, err)
	require.Equal(t, tied.Value, expect.Receive(t, "the entry", one).Value)
	all, err := text.WatchAll(ctx)
	require.NoError(t, err)
	require.Contains(t, []any{"p/a", "p/b"}, expect.Receive(t, "an entry", all).Key)

	require.NoError(t, text.Delete(ctx, tied))
	require.NoError(t, text.Release(ctx, e))
	require.Zero(t, storetest.Count(t, text.Scan(ctx)))

	l, err := text.Lock(ctx, "lock")
	require.NoError(t, err)
	requireStored("lock", []byte("address"))
	require.NoError(t, l.Set(ctx, "moved"))
	requireStored("lock", []byte("moved"))
	ok(text.Once(ctx, "once", func(context.Context) (any, error) { return "done", nil }))
	requireStored("once", []byte("done"))

	p := apptest.Spawn(t, n)
	require.NoError(t, text.Register(ctx, "name", p.Self()))
	for kv, name := range map[*paxoskv.Store]any{plain: []byte("name"), text: "name"} {
		pid, err := kv.Whereis(ctx, name)
		require.NoError(t, err)
		require.Equal(t, p.Self(), pid)
	}
	require.NoError(t, text.Unregister(ctx, "name"))
	_, err = text.Whereis(ctx, "name")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
}

func TestNamedBytesAndStringsAreText(t *testing.T) {
	t.Parallel()
	type name string
	t.Run("bytes", testNamedText[json.RawMessage])
	t.Run("string", testNamedText[name])
}

func testNamedText[T ~string | ~[]byte](t *testing.T) {
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	text, ctx, ok := kv.Text(), apptest.Context(t), succeeding(t)
	const value = "é\xff"
	ok(text.Set(ctx, T("p/set"), T(value)))
	ok(text.Put(ctx, T("tied"), new(T(value)), paxoskv.TiedToKey(T("p/set"))))
	require.NoError(t, text.Txn().Set(T("p/txn"), T(value)).Commit(ctx))
	_, err := text.WithValue(T(value)).Lock(ctx, T("lock"))
	require.NoError(t, err)
	for _, key := range []string{"p/set", "tied", "p/txn", "lock"} {
		require.Equal(t, []byte(value), ok(kv.Get(ctx, []byte(key))).Value)
		got, err := paxoskv.As[T](text.Get(ctx, T(key)))
		require.NoError(t, err)
		require.Equal(t, T(value), got)
	}
	require.Equal(t, 2, storetest.Count(t, text.WithPrefix(T("p/")).Keys(ctx)))
	deleted, _, err := text.DeletePrefix(ctx, T("p/"))
	require.NoError(t, err)
	require.Equal(t, 2, deleted)
}

// A text handle of release 0.4 stores named bytes as a list, as a plain handle does.
func TestNamedBytesReadAndReplaceTheirList(t *testing.T) {
	t.Parallel()
	plain, ctx, ok := apptest.Handle(t, apptest.Store(t)), apptest.Context(t), succeeding(t)
	text, value := plain.Text(), json.RawMessage(`"é"`)
	for key, replace := range map[string]func(){
		"set": func() { ok(text.Set(ctx, "set", value)) },
		"txn": func() { require.NoError(t, text.Txn().Set("txn", &value).Commit(ctx)) },
	} {
		ok(plain.Set(ctx, []byte(key), value))
		got, err := paxoskv.As[json.RawMessage](text.Get(ctx, key))
		require.NoError(t, err)
		require.Equal(t, value, got)
		for _, unnamed := range []any{"a", []byte("a")} {
			_, err = text.Set(ctx, key, unnamed)
			require.ErrorIs(t, err, paxoskv.ErrRefused)
		}
		replace()
		require.Equal(t, []byte(value), ok(plain.Get(ctx, []byte(key))).Value)
	}
}
