package page_test

import (
	"context"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// chromium is the process that concurrent tests share, because its start takes more CPU time than
// most of them. Their servers have different ports, so they share no credentials or storage.
var chromium struct {
	sync.Mutex
	ctx     context.Context
	stop    context.CancelFunc
	windows int
}

// openWindow returns the context of a new window, which is closed when the test ends. Chromium
// exits with the last one.
func openWindow(t *testing.T) context.Context {
	t.Helper()
	chromium.Lock()
	defer chromium.Unlock()
	if chromium.windows == 0 {
		chromium.ctx, chromium.stop = startChromium(t)
	}
	chromium.windows++
	ctx, closeWindow := chromedp.NewContext(chromium.ctx)
	t.Cleanup(func() {
		closeWindow()
		chromium.Lock()
		defer chromium.Unlock()
		chromium.windows--
		if chromium.windows == 0 {
			chromium.stop()
		}
	})
	return ctx
}

func startChromium(t *testing.T) (context.Context, context.CancelFunc) {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.NoSandbox, // CI is root
		chromedp.DisableGPU,
		chromedp.WSURLReadTimeout(expect.Timeout),
		// Even a headless window would render the popups of its address bar.
		chromedp.Flag("disable-features", "Translate,WebUIOmniboxPopup,WebUIOmniboxAimPopup"))
	allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, stopBrowser := chromedp.NewContext(allocator)
	stop := func() {
		stopBrowser()
		stopAllocator()
	}
	err := chromedp.Do(ctx)
	if err != nil {
		stop()
	}
	require.NoError(t, err)
	return ctx, stop
}
