package page_test

import (
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// lingering is an actor whose Terminate blocks, so that its host keeps draining.
type lingering struct {
	gen.Server
	release chan struct{}
}

func (*lingering) Init(*gen.ServerProcess, ...etf.Term) error { return nil }

func (l *lingering) Terminate(*gen.ServerProcess, string) { <-l.release }

// The page of a spare, which stores no keys, follows the hosts of each kind. Their names stay text.
func TestStatusPageShowsHostsOfEntities(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup = "<img src=x onerror=pwned=1>"
	c := apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3}})
	actor := &lingering{release: make(chan struct{})}
	t.Cleanup(func() { close(actor.release) })
	host := func(kind entity.Kind, nodes ...int) (last gen.Process) {
		for _, i := range nodes {
			var err error
			last, err = c.Node(i).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
			require.NoError(t, err)
		}
		expect.Eventually(t, "the hosts serve", func() bool { return len(kind.Hosts(c.Node(nodes[0]))) == len(nodes) })
		return last
	}
	accounts := host(entity.Kind{Name: "accounts", Actor: actor}, 0, 1, 2)
	odd := entity.Kind{Name: markup, Actor: actor, Shutdown: 10 * expect.Timeout}
	supervisor := host(odd, 1)
	_, err := odd.Start(apptest.Context(t), c.Node(1), markup)
	require.NoError(t, err)

	spare := 0
	for slices.Contains(c.Store(0).Cluster().Seats, c.Node(spare).Name()) {
		spare++
	}
	server := httptest.NewServer(c.Store(spare).Handler())
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	b := openBrowser(t, server.URL)
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	b.shows("#kinds tbody tr", "accounts"+"node0, node1, node2", markup+"node1")

	supervisor.Kill()
	b.shows("#kinds tbody tr", markup+"node1 (draining)")
	b.picture("kinds.png")
	accounts.Kill()
	b.is("document.querySelector('#kinds tbody tr:last-child td').textContent === 'node0, node1'")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	require.Empty(t, b.console())
}
