package page_test

import (
	"encoding/json"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestSessionIsShownAsSession(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	n := startGuarded(t)
	var opened struct{ ID string }
	require.NoError(t, json.Unmarshal(n.call("POST", "/v1/sessions?ttl=1h", ""), &opened))
	n.call("PUT", "/v1/kv/shop/services/a?session="+opened.ID, "10.0.0.1:9000")
	session, value := "session "+opened.ID, "token admin, TTL 1h0m0s"
	const noTerm = "!document.body.innerText.includes('paxos_kv_sessions') && !document.body.innerText.includes('ttl_ms')"
	b := openBrowser(t, "about:blank")
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))
	n.logIn(b, "admin", "/")

	b.shows("#events .term", session)
	b.shows("#events p", value, session+" lasts")
	b.keys("/")
	b.lookUp("shop/services/a")
	b.shows("#answer dd", session)
	b.is(noTerm)
	b.picture("session-changes.png")

	b.click("#show-list")
	b.shows("#entries tr", session+value)
	b.click(`#entries button[title^="session"]`)
	b.shows("#answer dd", value)
	b.is(noTerm)
	b.picture("session-list.png")

	n.call("DELETE", "/v1/sessions/"+opened.ID, "")
	b.click("#show-stream")
	b.shows("#events p", "its "+session+" ended")
	b.is(noTerm)
	require.Empty(t, b.console())
}
