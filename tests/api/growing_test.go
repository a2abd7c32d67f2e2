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
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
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

// An older cluster that only connects to a node has no effect on its readiness.
func TestOnlyOwnSeedsInOlderClusterFailReadiness(t *testing.T) {
	parts.Long(t)
	var ofOlder, ofYounger lateDiscoverer
	older := startAlone(t, "older@127.0.0.1", paxoskv.InMemory(), paxoskv.Discover(&ofOlder))
	bootstrapped := time.Now().Unix()
	expect.Eventually(t, "the next second", func() bool { return time.Now().Unix() > bootstrapped })
	wire, n, err := dist.Start(t.Context(), "embedded@127.0.0.1", node.Options{
		System:       node.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 1, InMemory: true})},
	}, dist.Options{Cookie: "secret", Silence: expect.Silence})
	require.NoError(t, err)
	t.Cleanup(func() { n.Stop(); wire.Stop() })
	embedded, err := paxoskv.Of(n)
	require.NoError(t, err)
	require.NoError(t, embedded.WaitForQuorum(apptest.Context(t)))
	younger := startAlone(t, "younger@127.0.0.1", paxoskv.InMemory(), paxoskv.Discover(&ofYounger))

	ofOlder.nodes.Store(&discover.Static{{Name: "younger@127.0.0.1"}, {Name: "embedded@127.0.0.1"}})
	for _, kv := range []*paxoskv.Store{younger, embedded} {
		awaitPage(t, kv, "/metrics", http.StatusOK, "paxoskv_foreign_clusters 1")
		awaitPage(t, kv, "/readyz", http.StatusOK, "ok")
	}

	ofYounger.nodes.Store(&discover.Static{{Name: "older@127.0.0.1"}})
	require.NoError(t, wire.Connect("older@127.0.0.1"))
	for _, kv := range []*paxoskv.Store{younger, embedded} {
		awaitPage(t, kv, "/readyz?verbose", http.StatusServiceUnavailable, "discovers (older@127.0.0.1)")
	}
	awaitPage(t, older, "/readyz", http.StatusOK, "ok")

	ofYounger.nodes.Store(nil)
	awaitPage(t, younger, "/readyz", http.StatusOK, "ok")
}
