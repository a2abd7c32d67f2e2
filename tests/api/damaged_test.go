package api_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// startWithLostKey returns a cluster with the text keys a, lost and z.
func startWithLostKey(t *testing.T) (*paxoskvtest.Cluster, *paxoskv.Store) {
	dir, ctx := t.TempDir(), apptest.Context(t)
	o := app.Options{DataDir: dir, Limits: paxoskv.Limits{Cache: 1}, Logger: slog.New(slog.DiscardHandler)}
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: o})
	kv := c.Store(0).Text()
	for key, value := range map[string]string{"a": "1", "lost": badvalue.Named("lost"), "z": "2"} {
		_, err := kv.Set(ctx, key, value)
		require.NoError(t, err)
	}
	badvalue.Lose(t, "lost", dir, func() bool {
		_, err := kv.Get(ctx, "lost")
		return errors.Is(err, paxoskv.ErrDamaged)
	})
	return c, kv
}

func TestWatchEndsWithDamaged(t *testing.T) {
	t.Parallel()
	_, kv := startWithLostKey(t)
	ctx := apptest.Context(t)
	all, err := kv.WatchAll(ctx)
	require.NoError(t, err)
	require.ElementsMatch(t, []any{"a", "z"}, []any{(<-all).Key, (<-all).Key})
	one, err := kv.Watch(ctx, "lost")
	require.NoError(t, err)
	for _, events := range []<-chan paxoskv.Event{all, one} {
		e := <-events
		require.Equal(t, paxoskv.Damaged, e.Kind)
		require.Equal(t, "lost", e.Key)
		require.ErrorIs(t, e.Err(), paxoskv.ErrDamaged)
		_, isOpen := <-events
		require.False(t, isOpen)
	}
}

func TestServersPassLostKey(t *testing.T) {
	t.Parallel()
	c, _ := startWithLostKey(t)
	apptest.Spawn(t, c.Node(1)).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		servers := paxoskv.Servers{Timeout: expect.Timeout}.Text()
		require.ErrorIs(t, storetest.ErrorOf(p, servers.Get("lost")), paxoskv.ErrDamaged)
		var keys []any
		for next := []byte{}; next != nil; {
			page, err := servers.Keys("", next).Call(p)
			if err != nil {
				require.ErrorIs(t, err, paxoskv.ErrDamaged)
				keys = append(keys, "an error")
			}
			for _, e := range page.Entries {
				keys = append(keys, e.Key)
			}
			next = page.Next
		}
		require.ElementsMatch(t, []any{"a", "an error", "z"}, keys)
		return nil, nil
	})
}

func TestHTTPPassesLostKey(t *testing.T) {
	t.Parallel()
	_, kv := startWithLostKey(t)
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		kv.Handler(paxoskv.OwnAuthentication()).ServeHTTP(w, httptest.NewRequestWithContext(apptest.Context(t), http.MethodGet, "http://localhost"+path, nil))
		return w
	}
	w := get("/v1/kv/lost")
	require.Equal(t, http.StatusUnprocessableEntity, w.Code, w.Body)
	require.Regexp(t, `the key \\"lost\\".*"reason": ?"damaged"`, w.Body)
	require.Regexp(t, `(?s)event: chosen.*event: chosen.*event: damaged\ndata: [^\n]*lost`, get("/v1/kv?watch").Body)

	for _, route := range []string{"/v1/kv?after=", "/v1/keys?sorted&after="} {
		var statuses []int
		for after, isFirst := "", true; after != "" || isFirst; isFirst = false {
			w := get(route + after)
			var body struct{ Next string }
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &body))
			statuses, after = append(statuses, w.Code), body.Next
		}
		require.Equal(t, []int{http.StatusOK, http.StatusUnprocessableEntity, http.StatusOK}, statuses, route)
	}
}

func TestStatusPageListsLostKey(t *testing.T) {
	t.Parallel()
	_, kv := startWithLostKey(t)
	type row struct{ KeyText, Value, ValueText string }
	var rows []row
	for after, isFirst := "", true; after != "" || isFirst; isFirst = false {
		w := httptest.NewRecorder()
		kv.Handler(paxoskv.OwnAuthentication()).ServeHTTP(w, httptest.NewRequestWithContext(apptest.Context(t), http.MethodGet, "http://localhost/list?after="+after, nil))
		require.Equal(t, http.StatusOK, w.Code, w.Body)
		var page struct {
			Keys []row
			Next string
		}
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &page))
		rows, after = append(rows, page.Keys...), page.Next
	}
	require.Equal(t, []row{{"a", "", "1"}, {"lost", "(damaged: no reachable node has an intact copy)", ""}, {"z", "", "2"}}, rows)
}

// A Text handle reads a key of a named type before it writes it, because that has two encodings.
func TestLostKeyOfNamedTypeIsReplaced(t *testing.T) {
	t.Parallel()
	type name []byte
	_, kv := startWithLostKey(t)
	ctx := apptest.Context(t)
	_, err := kv.Get(ctx, name("lost"))
	require.ErrorIs(t, err, paxoskv.ErrDamaged)
	_, err = kv.Set(ctx, name("lost"), "new")
	require.NoError(t, err)
	e, err := kv.Get(ctx, "lost")
	require.NoError(t, err)
	require.Equal(t, "new", e.Value)
}
