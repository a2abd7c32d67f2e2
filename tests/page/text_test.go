package page_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// guardedNode is a node with an access file.
type guardedNode struct {
	*cluster.Shell
	t       *testing.T
	address string
	// start starts the node again.
	start func() *cluster.Shell
	// secrets are by the name of the token.
	secrets map[string]string
}

func startGuarded(t *testing.T) guardedNode {
	n := guardedNode{t: t, address: fmt.Sprintf("localhost:%d", ports.Free(t, 1)[0]), secrets: make(map[string]string)}
	var lines []string
	for name, rights := range map[string]string{"admin": "write:*/*", "shop": "read:PaxosKV/shop/* read:PaxosKV/shared/*"} {
		secret, grant, err := access.NewToken(name, strings.Fields(rights))
		require.NoError(t, err)
		n.secrets[name], lines = secret, append(lines, grant.String())
	}
	file := filepath.Join(t.TempDir(), "access.txt")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	c := cluster.New(t, cluster.Setup{Size: 1})
	n.start = func() *cluster.Shell {
		shell := c.StartShell(1, "--http", n.address, "--http-access-file", file)
		cluster.NewSite(t, "http://"+n.address).Says("/readyz", 200)
		return shell
	}
	n.Shell = n.start()
	return n
}

// change sends a PUT or a DELETE for a text key.
func (n guardedNode) change(method, key, value string) {
	n.t.Helper()
	n.call(method, "/v1/kv/"+url.PathEscape(key), value)
}

// call sends a request with the token admin, and returns the body of its success.
func (n guardedNode) call(method, path, body string) []byte {
	n.t.Helper()
	r, err := http.NewRequestWithContext(context.Background(), method, "http://"+n.address+path, strings.NewReader(body))
	require.NoError(n.t, err)
	r.Header.Set("Authorization", "Bearer "+n.secrets["admin"])
	got, err := http.DefaultClient.Do(r)
	require.NoError(n.t, err)
	defer got.Body.Close()
	response, err := io.ReadAll(got.Body)
	require.NoError(n.t, err)
	require.Less(n.t, got.StatusCode, 300, "%s", response)
	return response
}

// logIn opens a path with a token as the password, which the browser then remembers. It first opens
// the status page, because for any other the browser would request /favicon.ico, and log the 404.
func (n guardedNode) logIn(b *browser, token, path string) {
	require.NoError(n.t, chromedp.Do(b.ctx, chromedp.Navigate("http://"+token+":"+n.secrets[token]+"@"+n.address+"/"),
		chromedp.Navigate("http://"+n.address+path)))
}

// list submits a prefix in a syntax.
func (b *browser) list(syntax, prefix string) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, chromedp.SetValue("#syntax", syntax), chromedp.SetValue("#prefix", prefix)))
	b.click("#filter button")
}

// lists waits until the list has exactly these cells.
func (b *browser) lists(cells ...string) {
	b.t.Helper()
	b.is(fmt.Sprintf("JSON.stringify([...document.querySelectorAll('#entries :is(th, td)')].map(e => e.textContent)) === JSON.stringify(%s)",
		text(append([]string{}, cells...))))
}

func TestTextKeysInBrowser(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup, config = "<img src=x onerror=pwned=1></script>", "{\n  \"city\": \"Zürich\"\n}"
	n := startGuarded(t)
	for _, pair := range [][2]string{{"bank/pin", "s3cret"}, {"shared/region", "eu-west"}, {"shop/bytes", "\xff\x00"},
		{"shop/" + markup, markup}, {"shop/large", strings.Repeat("w", 100_000)}, {"shop/config", config}} {
		n.change("PUT", pair[0], pair[1])
	}
	require.Equal(t, "{ok,ada}", valueOr(n.Do("put {user,42} ada")))
	shop := []string{"shop/" + markup, markup, "shop/bytes", "<<255,0>>", "shop/config", config, "shop/large", strings.Repeat("w", 300) + "…"}
	const onlyText = "typeof pwned === 'undefined' && !document.querySelector('img, script:not([src])')"
	b := openBrowser(t, "about:blank")
	require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(1280, 800)))

	// A token with all rights sees text as text in the changes, the lookup and the list.
	n.logIn(b, "admin", "/")
	b.shows("#events .term .text", "shop/config", markup)
	b.shows("#events p .text", "Zürich", markup)
	b.keys("/")
	b.lookUp("shop/config")
	b.shows("#answer dd .text", config)
	b.picture("text-changes.png")
	b.click("#show-list")
	b.shows("#entries th", "{user,42}", "bank/pin")
	b.picture("text-list.png")
	b.list("term", "{user}")
	b.lists("{user,42}", "ada")
	b.list("prefix", "shop/")
	b.lists(shop...)
	b.click("#entries button")
	b.shows("#answer dd .text", markup)
	for i := range 101 {
		n.change("PUT", fmt.Sprintf("many/%03d", i), "1")
	}
	b.list("prefix", "many/")
	b.shows("#listed", "100 keys so far")
	b.click("#further")
	b.shows("#listed", "101 keys.")
	b.shows("#entries tr:last-child", "many/100")
	b.is(onlyText)
	require.Empty(t, b.console())

	// A team's token sees only its keys.
	n.logIn(b, "shop", "/")
	b.shows("#restricted h1", "Keys of shop")
	b.lists(shop...)
	b.is(onlyText)
	b.picture("text-restricted.png")
	b.click("#scopes button:last-child")
	b.lists("shared/region", "eu-west")
	require.Empty(t, b.console())
	b.list("prefix", "bank/")
	b.shows("#listed", "token shop lacks", "read:PaxosKV/bank/*")
	b.lists()

	// Its EventSource follows a key and a prefix. The status page's policy allows that, like any
	// page of the same origin.
	b.is(`window.seen = {key: [], prefix: []},
		Object.entries({key: 'v1/kv/shared/region?watch', prefix: 'v1/kv?prefix=shared/&watch'}).map(([name, url]) => {
			const source = new EventSource(url);
			for (const kind of ['chosen', 'erased', 'current']) source.addEventListener(kind, event => {
				const {key, value} = JSON.parse(event.data);
				seen[name].push(kind === 'current' ? kind : [kind, key, value].join());
			});
		})`)
	events := ""
	receives := func(more string) {
		events += more
		b.is(fmt.Sprintf("Object.values(seen).every(events => events.join(' ') === %s)", text(events)))
	}
	receives("chosen,shared/region,eu-west current")
	n.change("PUT", "shared/region", "two\nlines é")
	receives(" chosen,shared/region,two\nlines é")
	n.change("DELETE", "shared/region", "")
	receives(" erased,shared/region,")
}
