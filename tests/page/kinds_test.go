package page_test

import (
	"errors"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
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
			last = supervise(t, c, i, kind.Host())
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
	b := openPageOf(t, c.Store(spare))
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	b.shows("#kinds tbody", "accounts"+"0"+"0"+"0"+"on node0, node1, node2", markup+"1"+"0"+"0"+"on node1")

	supervisor.Kill()
	b.shows("#kinds tbody:first-of-type .hosts", "on node1 (draining")
	b.picture("kinds.png")
	accounts.Kill()
	b.is("document.querySelector('#kinds tbody:last-child .hosts').textContent === 'on node0, node1'")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	require.Empty(t, b.console())
}

// broken is an actor that cannot start.
type broken struct{ gen.Server }

func (*broken) Init(*gen.ServerProcess, ...etf.Term) error { return errors.New("database is down") }

// The page does not report that all is well after failures that preceded it, or while a host does
// not reply.
func TestStatusPageShowsEarlierFailuresAndUnknownActivity(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	c := apptest.Cluster(t, 1)
	orders := entity.Kind{Name: "orders", Actor: &broken{}}
	supervise(t, c, 0, orders.Host())
	_, err := orders.Start(apptest.Context(t), c.Node(0), "7")
	require.ErrorIs(t, err, entity.ErrStartFailed)

	b := openPageOf(t, c.Store(0))
	b.shows("#kinds .hosts", "1 failure since start")
	b.shows("#findings", "Some entities had failures earlier")

	require.NoError(t, c.Node(0).UnregisterName(orders.Name))
	b.shows("#kinds tbody", "orders"+"?"+"?"+"?"+"on node0 (activity unknown)")
	b.shows("#findings", "The activity of some entities is unknown")
	require.Empty(t, b.console())
}

func TestStatusPageShowsKindWithoutHost(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	c := apptest.Cluster(t, 1)
	_, err := c.Store(0).Set(apptest.Context(t), entitykey.Remembered("7").Key(etf.Atom("orders")), entitykey.HintValue)
	require.NoError(t, err)

	b := openPageOf(t, c.Store(0))
	b.shows("#kinds tbody", "orders", "1 stranded", "no hosts")
	b.shows("#findings", "orders has no host")
	b.picture("unhosted.png")

	supervise(t, c, 0, entity.Kind{Name: "orders", Actor: &broken{}}.Host())
	b.shows("#kinds .hosts", "on node0")
	b.is("!document.querySelector('#kinds .problem')")
	require.Empty(t, b.console())
}

func TestStatusPageShowsFailingAndOverdueMessages(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	c := apptest.Cluster(t, 1)
	supervise(t, c, 0, entity.Kind{Name: "accounts", Actor: &broken{}}.Host())
	post := func(kind etf.Atom, after time.Duration, failures uint64) etf.Term {
		m := entitykey.Message{Request: []byte{1}, Failures: failures}
		m.Ticket = entitykey.Ticket{Kind: kind, Position: entitykey.Position{At: time.Now().Add(after).UnixMilli()}}
		_, err := c.Store(0).Set(apptest.Context(t), m.Key(), m.Value())
		require.NoError(t, err)
		return m.Key()
	}
	post("accounts", time.Hour, 0)
	failing := post("accounts", -2*time.Hour, 4)
	post("<img src=x>", -3*time.Hour, 0)
	post("<img src=x>", -time.Hour, 0)

	b := openPageOf(t, c.Store(0))
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	b.shows("#kinds tbody", "1 failing message, due for 2 h"+`id ""`+"4 failures"+"on node0; 2 pending messages",
		"2 overdue messages, due for up to 3 h"+`id ""`+"no hosts; 2 pending messages")
	b.shows("#findings", "to accounts keep failing", "<img src=x> has no host")
	b.picture("messages.png")

	require.NoError(t, c.Store(0).DeleteKey(apptest.Context(t), failing))
	b.shows("#kinds .hosts", "on node0; 1 pending message")
	b.is("document.querySelectorAll('#kinds .problem').length === 1 && !document.querySelector('img')")
	require.Empty(t, b.console())
}

// supervise starts a supervisor on a node.
func supervise(t *testing.T, c *paxoskvtest.Cluster, node int, children ...gen.SupervisorChildSpec) gen.Process {
	t.Helper()
	p, err := c.Node(node).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(children...))
	require.NoError(t, err)
	return p
}

// openPageOf opens the status page of a store.
func openPageOf(t *testing.T, kv *paxoskv.Store) *browser {
	t.Helper()
	server := httptest.NewServer(kv.Handler(paxoskv.OwnAuthentication()))
	t.Cleanup(server.Close)
	t.Cleanup(server.CloseClientConnections)
	return openBrowser(t, server.URL)
}
