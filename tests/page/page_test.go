package page_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// browser is a page in a real Chromium.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu         sync.Mutex
	complaints []string // what the browser wrote to its console
}

func openBrowser(t *testing.T, url string) *browser {
	t.Helper()
	ctx := openWindow(t)
	b := &browser{t: t, ctx: ctx}
	console := chromedp.Console(ctx)
	go func() {
		for m, err := range console {
			if err != nil {
				return
			}
			b.mu.Lock()
			b.complaints = append(b.complaints, m.String())
			b.mu.Unlock()
		}
	}()
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(url)))
	return b
}

// is waits until an expression is true in the page.
func (b *browser) is(expression string) {
	b.t.Helper()
	_, err := chromedp.Run(b.ctx, chromedp.Poll[bool]("!!("+expression+")", chromedp.WithPollingInterval(50*time.Millisecond),
		chromedp.WithPollingTimeout(expect.Timeout)))
	if err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		b.t.Fatalf("waited for %s: %v; the page says:\n%s", expression, err, text)
	}
}

// shows waits until an element has a text.
func (b *browser) shows(selector string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		quoted, err := json.Marshal(text)
		require.NoError(b.t, err)
		b.is(fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => e.textContent.includes(%s))", selector, quoted))
	}
}

// keys types on the keyboard.
func (b *browser) keys(keys string) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.KeyEvent(keys)))
}

// click clicks on an element.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.is(fmt.Sprintf("document.querySelector(%q)?.checkVisibility()", selector))
	b.is(fmt.Sprintf("document.querySelector(%q).click() || true", selector))
}

// lookUp enters a key into the field, which has the focus.
func (b *browser) lookUp(key string) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.SetValue("#key", key)))
	b.keys("\r")
}

func (b *browser) console() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]string{}, b.complaints...)
}

// The status page in Chromium, with real nodes: it finds keys, shows who is gone, and says
// when nobody answers it.
func TestStatusPageShowsKeysAndFailures(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{})
	free := ports.Free(t, 2)
	at, elsewhere := fmt.Sprintf("localhost:%d", free[0]), fmt.Sprintf("localhost:%d", free[1])
	first := c.StartShell(1, "--http", at, "--http-write-token", "secret")
	b := openBrowser(t, "http://"+at)
	b.shows("h1", "No cluster yet")
	b.shows("#findings .critical", "1 finding", "Enter an access token")
	b.is("document.querySelector('#login').checkVisibility() && !document.querySelector('#lookup').checkVisibility()")
	require.NoError(t, chromedp.Do(b.ctx, chromedp.SetValue("#secret", "secret")))
	_, err := chromedp.RunResponse(b.ctx, chromedp.SendKeys("#secret", "\r"))
	require.NoError(t, err)
	b.shows("#findings .critical", "Start 1 more node")
	second, third := c.StartShell(2), c.StartShell(3)
	b.shows("h1", "3 of 3 members")
	b.shows("#findings", "All is well", "2 members", "one member may fail")

	// A key is put on another node, and the page finds it.
	require.Equal(t, "{ok,{ada,3}}", valueOr(second.Do("put {user,42} {ada,3} node "+third.Name)))
	b.shows("#events .chosen", "{user,42}")
	b.shows("#events .chosen p", "chosen: {ada,3}", "while node3")
	b.keys("/") // leads to the field
	b.is("document.activeElement.id === 'key'")
	b.lookUp("{user,42}")
	b.shows("#answer dl", "{ada,3}", "node node3")
	b.is("[...document.querySelectorAll('#answer tbody tr')].filter(e => e.textContent.includes('the value')).length >= 2")
	b.lookUp("{user,43}")
	b.shows("#answer", "No bucket", "{user,43}")

	// A spare hears of it from a member.
	spare := c.StartShell(4, "--http", elsewhere, "--http-write-token", "secret")
	other := openBrowser(t, "http://"+elsewhere+"/#token=secret")
	other.is("location.hash === ''")
	other.shows("#ring .spare", "node4")
	other.shows("#events .chosen", "{user,42}")
	spare.Kill()

	b.hostile(t, second)
	require.Empty(t, b.console(), "neither an exception nor something that the policy keeps out")

	third.Kill()
	b.shows("#ring .away", "node3", "no response")
	b.shows("#nodes", "no response for")
	b.shows("h1", "2 of 3 members")
	b.shows("#findings .warning", "node3 is not running", "connection refused", "127.0.0.1:", "it is a member")
	b.shows("#events .erased", "{user,42}", "node node3 stopped")
	second.Kill()
	b.shows("h1", "No quorum", "1 of 3")
	b.shows("#findings .critical", "is unavailable")
	first.Kill()
	b.shows("h1", "No update from node1")
	b.shows("#live", "disconnected")

	c.StartShell(1, "--http", at, "--http-write-token", "secret")
	b.shows("#live", "live") // without a reload
	b.shows("h1", "No cluster yet")
}

// hostile puts terms that would like to be more than text.
func (b *browser) hostile(t *testing.T, on *cluster.Shell) {
	for _, key := range []string{
		`<<"<img src=x onerror=pwned=1>">>`, `'</script><script>pwned=1</script>'`, `{'"\'&lt;',<<"javascript:pwned=1">>}`,
	} {
		_, err := on.Do("put " + key + " " + key)
		require.NoError(t, err)
		shown, err := json.Marshal(key)
		require.NoError(t, err)
		b.is(fmt.Sprintf("[...document.querySelectorAll('#events button')].some(e => e.title === %s)", shown))
		b.is(fmt.Sprintf("[...document.querySelectorAll('#events button')].find(e => e.title === %s).click() || true", shown))
		b.shows("#answer dl", strings.TrimSuffix(strings.TrimPrefix(key, `<<"`), `">>`)) // a binary is shown as text
	}
	_, err := on.Do(`put {long,<<"` + strings.Repeat("w", 5000) + `">>} {<<27,"[31m">>,<<226,128,174,"abc">>}`)
	require.NoError(t, err)
	b.shows("#events .chosen", "{long,<<\"wwww", "…")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img, script:not([src])')")
	b.is("document.documentElement.scrollWidth <= innerWidth")
	b.is(`!/[\x00-\x08\x0b-\x1f\u202e]/.test(document.body.innerText)`)
}

func valueOr(line string, err error) string {
	if err != nil {
		return err.Error()
	}
	return line
}
