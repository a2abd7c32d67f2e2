package page_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The page lists a client node with its tied keys, follows a mutable key, and keeps failed puts out
// of the throughput.
func TestStatusPageShowsClientsMutableKeysAndFailedPuts(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), t.Context()
	kv := c.Store(0)
	const client = "shop@127.0.0.1"
	wire, shop, err := dist.Start(context.Background(), client, node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: c.Cookie(), Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true}, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(shop.Stop)
	for i := range 3 {
		member := c.Node(i).Env(dist.EnvKey).(*dist.Wire)
		member.SetAddress(client, fmt.Sprint("127.0.0.1:", wire.Port()))
		require.NoError(t, member.Dial(ctx, client))
	}
	for i := range 2 {
		_, err := kv.Put(ctx, etf.Tuple{etf.Atom("cart"), i}, i, paxoskv.TiedToNode(client))
		require.NoError(t, err)
	}
	entry, err := kv.Put(ctx, etf.Atom("limit"), 100, paxoskv.Mutable())
	require.NoError(t, err)
	entry, err = kv.Swap(ctx, entry, 200)
	require.NoError(t, err)

	server := httptest.NewServer(kv.Handler(paxoskv.OwnAuthentication()))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	b := openBrowser(t, server.URL+"/#limit")
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	b.shows("#clients tbody tr", client+"3 of 3"+"2")
	b.shows("#events .chosen", "100, mutable", "200, updated, mutable")
	b.shows("#answer dl", "200", "first rev", "the key is mutable")
	b.picture("clients.png")
	require.NoError(t, kv.Delete(ctx, entry))
	b.shows("#events .erased", "it was deleted")

	c.Stop(1, 2)
	b.shows("h1", "No quorum")
	expect.Eventually(t, "all puts are shown as failed", func() bool {
		_, err := kv.Put(ctx, etf.Atom("late"), 1, paxoskv.FailFast())
		require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`/^0 puts\/s [\d.,]+ failed/.test(document.querySelector('#puts p').textContent)`))
		return err == nil && shown
	})
	b.picture("failed-puts.png")
	require.Empty(t, b.console())
}
