package page_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// idStaysSelected selects the id of a long callback, and is true once the selection has outlasted a
// change of the age beside it.
const idStaysSelected = `(() => {
	const id = document.querySelector('#kinds .id');
	if (!id) return false;
	const age = id.parentNode.firstChild.textContent;
	if (getSelection().toString().includes('<img')) return age !== window.selectedAt;
	getSelection().selectAllChildren(id);
	window.selectedAt = age;
})()`

// The page warns of a failing, a stuck and a stranded entity on another node, and not of a
// rejection. Any id stays text.
func TestStatusPageShowsProblemsOfEntities(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup = "<img src=x onerror=pwned=1>"
	const errDeclined = entity.Error("declined")
	c := apptest.Cluster(t, 3)
	orders := &entity.Type[int]{Kind: entity.Kind{Name: "orders"}}
	pay := entity.Handle(orders, "pay", func(_ *int, _ *entity.Context, isDown bool) (int, error) {
		if isDown {
			return 0, errors.New("database is down")
		}
		return 0, errDeclined
	})
	carts, release := &entity.Type[int]{Kind: entity.Kind{Name: "carts"}}, make(chan int)
	t.Cleanup(func() { close(release) })
	checkOut := entity.Handle(carts, "check_out", func(*int, *entity.Context, int) (int, error) { return <-release, nil })
	supervise(t, c, 1, orders.Host(), carts.Host())

	b := openPageOf(t, c.Store(0))
	b.shows("#kinds tbody", "orders"+"0"+"0"+"0")
	_, err := pay(apptest.Context(t), c.Node(1), "7", false)
	require.ErrorIs(t, err, errDeclined)
	b.shows("#kinds tbody", "orders"+"1")
	b.shows("#findings", "All is well")

	require.NoError(t, checkOut.Cast(apptest.Context(t), c.Node(1), markup+"\xff\u202e\n"+strings.Repeat("w", 900), 0))
	strandEntity(t, c, "stocks")
	for range 20 {
		_, err := pay(apptest.Context(t), c.Node(1), "7", true)
		require.ErrorIs(t, err, entity.ErrFailed)
	}
	b.shows("#kinds .problem", "20 failures", "1 stranded", "in check_out on node1", `id "`+markup+`\xff\u202e\nwww`)
	b.shows("#findings .warning", "blocks an entity of carts", "callbacks of orders have failed", "some entities of stocks")
	b.is("document.body.dataset.level === 'warning' && !document.body.textContent.includes('All is well')")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	b.is(idStaysSelected)
	b.is("getSelection().removeAllRanges(), true")
	for _, width := range []int64{390, 900, 1280} {
		for _, colours := range []string{"light", "dark"} {
			require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(width, 800), prefer(colours)))
			b.awaitFrame()
			b.is("document.querySelector('#kinds').offsetWidth <= document.querySelector('#quorum').offsetWidth")
			b.picture(fmt.Sprintf("problems-%d-%s.png", width, colours))
		}
	}

	release <- 0
	b.is("!/Blocked|blocks an entity/.test(document.body.textContent)")
	b.shows("#kinds .problem", "20 failures")
	require.Empty(t, b.console())
}

// strandEntity saves a remembered entity on a canary, and then rolls the canary back.
func strandEntity(t *testing.T, c *paxoskvtest.Cluster, name string) {
	t.Helper()
	increment := func(n *int, _ *entity.Context, by int) (int, error) {
		*n += by
		return *n, nil
	}
	canary := &entity.Type[int]{Kind: entity.Kind{Name: name, Remember: true, Version: 1}}
	add := entity.Handle(canary, "add", increment)
	supervisor := supervise(t, c, 2, canary.Host())
	_, err := add(apptest.Context(t), c.Node(2), "lamp", 1)
	require.NoError(t, err)

	old := &entity.Type[int]{Kind: entity.Kind{Name: name, Remember: true}}
	entity.Handle(old, "add", increment)
	supervise(t, c, 1, old.Host())
	expect.Eventually(t, "both hosts serve", func() bool { return len(old.Hosts(c.Node(1))) == 2 })
	supervisor.Kill()
}
