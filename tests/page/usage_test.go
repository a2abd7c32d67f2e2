package page_test

import (
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestStatusPageShowsStoredBytes(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup = "<img src=x onerror=pwned=1>/"
	kv := apptest.Cluster(t, 3).Store(0)
	server := httptest.NewServer(kv.Handler(paxoskv.OwnAuthentication()))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	b := openBrowser(t, server.URL)
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	b.shows("#buckets button", "all 0 keys")

	cart := etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom("carts"), []byte("a")}
	for _, key := range []any{[]byte(markup), []byte("\xff/a"), []byte("flat"), cart} {
		_, err := kv.Put(apptest.Context(t), key, make([]byte, 1<<20))
		require.NoError(t, err)
	}
	b.shows("#buckets button", "all 4 keys")
	b.shows("#stored", "4.0 MiB stored")
	b.is("document.querySelector('#usage').open = true")
	const oneKey = "1" + "1.0 MiB"
	b.shows("#groups tr", markup+oneKey, `"\xff/"`+oneKey, "other keys"+oneKey, "carts"+oneKey)
	b.picture("usage.png")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	require.Empty(t, b.console())
}
