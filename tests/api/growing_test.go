package api_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// startAlone starts a node of size 1.
func startAlone(t *testing.T, name string, opts ...paxoskv.StartOption) *paxoskv.Store {
	t.Helper()
	opts = append(opts, paxoskv.Cookie("secret"), paxoskv.Size(1), storetest.LongSilence(),
		paxoskv.Logger(slog.New(slog.DiscardHandler)))
	kv, err := paxoskv.Start(apptest.Context(t), name, opts...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = kv.Close() })
	return kv
}

// awaitPage waits until a store's HTTP handler responds with a status and a text.
func awaitPage(t *testing.T, kv *paxoskv.Store, path string, status int, text string) {
	t.Helper()
	handler := kv.Handler()
	expect.Eventually(t, fmt.Sprintf("%s responds with %d and %q", path, status, text), func() (bool, any) {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		return response.Code == status && strings.Contains(response.Body.String(), text), response.Body
	})
}

func TestStartWithNoBootstrapOnlyJoins(t *testing.T) {
	address := fmt.Sprintf("localhost:%d", ports.One(t))
	started := make(chan error, 1)
	var added *paxoskv.Store
	go func() {
		var err error
		added, err = paxoskv.Start(t.Context(), "added@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.Size(1),
			paxoskv.NoBootstrap(), paxoskv.IgnoreRefusals(), paxoskv.Join("existing@127.0.0.1"), paxoskv.HTTP(address))
		started <- err
	}()
	site := cluster.NewSite(t, "http://"+address)
	site.Says("/readyz?verbose", http.StatusServiceUnavailable, "only join", "existing@127.0.0.1")

	_, err := startAlone(t, "existing@127.0.0.1", paxoskv.InMemory()).Put(apptest.Context(t), "color", "red")
	require.NoError(t, err)
	require.NoError(t, expect.Receive(t, "the result of Start", started))
	defer added.Close()
	_, err = added.Get(apptest.Context(t), "color")
	require.NoError(t, err)
}

func TestNoBootstrapOfApplicationAndSupervisor(t *testing.T) {
	t.Parallel()
	o := sup.Options{Size: 1, InMemory: true, NoBootstrap: true}
	for name, application := range map[string]gen.ApplicationBehavior{
		"app": app.New(o),
		"sup": apptest.Application("own", sup.Cluster(o)),
	} {
		t.Run(name, func(t *testing.T) {
			kv, err := paxoskv.Of(apptest.Node(t, application))
			require.NoError(t, err)
			awaitPage(t, kv, "/readyz?verbose", http.StatusServiceUnavailable, "only join")
		})
	}
}

// lateDiscoverer finds nothing until nodes is set.
type lateDiscoverer struct {
	nodes atomic.Pointer[discover.Static]
}

func (d *lateDiscoverer) Discover(ctx context.Context) ([]discover.Node, error) {
	if nodes := d.nodes.Load(); nodes != nil {
		return nodes.Discover(ctx)
	}
	return nil, nil
}

func TestYoungerClusterRefusesWritesUntilOlderIsGone(t *testing.T) {
	parts.Long(t)
	ctx := apptest.Context(t)
	var ofOlder lateDiscoverer
	older := startAlone(t, "older@127.0.0.1", paxoskv.InMemory(), paxoskv.Discover(&ofOlder))
	bootstrapped := time.Now().Unix()
	expect.Eventually(t, "the next second", func() bool { return time.Now().Unix() > bootstrapped })
	younger := startAlone(t, "younger@127.0.0.1", paxoskv.InMemory(), paxoskv.EmptiableBuckets("jobs"))
	_, err := younger.Bucket("jobs").Put(ctx, "job", 1)
	require.NoError(t, err)
	entry, err := younger.Set(ctx, "color", "red")
	require.NoError(t, err)

	ofOlder.nodes.Store(&discover.Static{{Name: "younger@127.0.0.1"}})
	awaitPage(t, younger, "/readyz?verbose", http.StatusServiceUnavailable, "older cluster exists (older@127.0.0.1)")
	awaitPage(t, older, "/readyz", http.StatusOK, "ok")
	for name, write := range map[string]func() error{
		"Put":      func() error { _, err := younger.Put(ctx, "size", 1); return err },
		"Delete":   func() error { return younger.Delete(ctx, entry) },
		"TryLock":  func() error { _, err := younger.TryLock(ctx, "lock"); return err },
		"Empty":    func() error { return younger.Bucket("jobs").Empty(ctx) },
		"Transact": func() error { return younger.Transact(ctx, []any{"a", "b"}, setBoth) },
	} {
		require.ErrorIs(t, write(), paxoskv.ErrRefused, name)
	}
	_, err = younger.Get(ctx, "color")
	require.NoError(t, err)

	require.NoError(t, older.Close())
	awaitPage(t, younger, "/readyz", http.StatusOK, "ok")
	require.NoError(t, younger.Delete(ctx, entry))
}

func setBoth(tx *paxoskv.Txn, _ []paxoskv.Entry) error {
	tx.Set("a", 1)
	tx.Set("b", 2)
	return nil
}
