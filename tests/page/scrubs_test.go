package page_test

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestStatusPageShowsScrubsAndRepairs(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	b := openBrowser(t, serve(t, numbered(3, "kv@192.168.100.11%d"), "key"))
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(390, 844)))
	b.shows("#scrubbed", "3 d ago, 3,702 repaired")
	b.is("document.querySelector('#scrubs').open = true")
	b.shows("#disks tr", "42 %, last 1 d ago", "2 d ago"+"1"+"1,234"+"0")
	b.awaitFrame()
	b.is("!" + misplaced)
	b.picture("scrubs.png")
	require.Empty(t, b.console())
}
