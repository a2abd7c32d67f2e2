package page_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var pictures = flag.String("pictures", "", "a directory for pictures of the pages that TestStatusPageFitsAllScreenSizes looks at")

func numbered(n int, format string) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

// hard are keys that need much room.
var hard = []string{
	`{invoice,<<"` + strings.Repeat("w", 280) + `">>}`,
	`<<"Z` + strings.Repeat("\u0301\u0302\u0323\u0330", 12) + `a` + strings.Repeat("\u0301\u0302\u0323\u0330", 12) + `lgo">>`,
	`{tenant,<<"7f1c2e0a-58a4-4c5e-9a3e-1c7f7a1d9b42">>,session,<<"0d8f0b8e-11aa-4a62-8d5a-6f2f1c0f3e77">>}`,
}

// misplaced lists what is not where it belongs on the page.
const misplaced = `(() => {
	const wrong = [], box = e => e.getBoundingClientRect();
	const within = (what, inner, outer) => {
		if (inner.left < outer.left - 1 || inner.right > outer.right + 1) wrong.push(what + ' is outside');
	};
	if (document.documentElement.scrollWidth > innerWidth) wrong.push('the page scrolls sideways');
	const nodes = [...document.querySelectorAll('#ring g:has(> .in)')];
	for (const node of nodes) {
		const [name, ...others] = node.querySelectorAll('.in'), mine = box(node.querySelector('rect'));
		for (const text of [name, ...others]) within(text.textContent, box(text), mine);
		within(name.textContent, mine, box(document.querySelector('#ring')));
		for (const other of nodes) {
			const its = box(other.querySelector('rect'));
			if (other !== node && mine.left < its.right && its.left < mine.right && mine.top < its.bottom && its.top < mine.bottom)
				wrong.push(name.textContent + ' covers another');
		}
	}
	for (const e of document.querySelectorAll('h1, h2, th, td, dd, .flow *, .axis i, #events li > *, #buckets button, #filter > *'))
		if (e.checkVisibility()) within(e.textContent, box(e), box(e.closest('section')));
	const told = [...document.querySelectorAll('#events .term')].map(e => e.textContent);
	if (new Set(told).size < told.length) wrong.push('a change is there twice');
	for (const key of document.querySelectorAll('#events .term'))
		if (box(key).height > 2.5 * parseFloat(getComputedStyle(key).lineHeight)) wrong.push(key.textContent + ' takes many lines');
	return wrong.join('\n');
})()`

// screens has each size in one colour scheme, which does not affect the layout. The largest is not
// the last, because all later rendering has the last size.
var screens = []struct {
	name          string
	width, height int64
	colours       string
}{
	{"wall", 3840, 2160, "dark"},
	{"phone", 390, 844, "dark"},
	{"laptop", 1280, 800, "light"},
}

// The page on a phone, a laptop and a wall, with names of nodes and keys as there are in
// production.
func TestStatusPageFitsAllScreenSizes(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	b := openBrowser(t, "about:blank")
	clusters := map[string][]string{
		"kubernetes": numbered(5, "kv@kv-%d.kv.production.svc.cluster.local"),
		"addresses":  numbered(5, "kv@192.168.100.11%d"),
		"nine":       numbered(9, "shop_production@ip-10-0-103-%d.eu-central-1.compute.internal"),
		"many":       numbered(20, "kv@10.0.103.%d"),
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		require.NoError(t, chromedp.Do(b.ctx, chromedp.Navigate(serve(t, clusters[name], hard...))))
		b.shows("#answer dl", "rev")
		for _, s := range screens {
			require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(s.width, s.height), prefer(s.colours)))
			b.awaitFrame()
			wrong, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](misplaced))
			require.NoError(t, err)
			require.Empty(t, wrong, "%s on a %s", name, s.name)
			b.picture(fmt.Sprintf("%s-%s-%s.png", name, s.name, s.colours))
		}
		if name == "many" {
			b.click("#show-list")
			b.shows("#entries", "invoice")
			require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(390, 844)))
			b.is("!" + misplaced)
		}
		if name == "kubernetes" {
			b.shows("#ring", "kv-0", "kv-4")
			b.is("document.querySelectorAll('#times i').length === 5")
			b.accents()
		}
	}
	require.Empty(t, b.console())
}

// awaitFrame waits until the page has rendered a frame, and so has handled a change of its size.
func (b *browser) awaitFrame() {
	b.t.Helper()
	b.is("window.isDrawn = false, requestAnimationFrame(() => requestAnimationFrame(() => isDrawn = true))")
	b.is("isDrawn")
}

// accents requires that those of a key leave the rows beside it alone.
func (b *browser) accents() {
	b.t.Helper()
	rows := func() (shots [2]string) {
		for i, row := range []string{"#events li:nth-child(1)", "#events li:nth-child(3)"} {
			shot, err := chromedp.Run(b.ctx, chromedp.Screenshot(row))
			require.NoError(b.t, err)
			shots[i] = string(shot)
		}
		return shots
	}
	b.is("document.querySelector('#events li:nth-child(2)').textContent.includes('\u0301\u0302')")
	with := rows()
	b.is("document.querySelector('#events li:nth-child(2)').style.visibility = 'hidden'")
	require.True(b.t, with == rows(), "accents are drawn over another row")
}

// picture writes one if somebody wants to look at them.
func (b *browser) picture(name string) {
	if *pictures == "" {
		return
	}
	shot, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	require.NoError(b.t, err)
	require.NoError(b.t, os.WriteFile(filepath.Join(*pictures, name), shot, 0o600))
}

// prefer sets the colour scheme. It also turns off the animations, which are expensive on a large
// screen, and which the other tests run.
func prefer(colours string) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: colours}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
		return err
	})
}
