package web_test

import (
	"encoding/base64"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// putMutable puts a key of any type.
func putMutable(t *testing.T, b *bucket.Bucket, key, value any) {
	t.Helper()
	_, _, err := bucket.Set(t.Context(), b, bucket.Query{Key: key, Value: value}, bucket.Condition{})
	require.NoError(t, err)
}

func (a api) requireValue(key, want string) {
	a.t.Helper()
	require.Equal(a.t, want, a.expect(200, "GET /v1/kv/"+key, "").Body.String())
}

// listText returns the entries on all pages of a query.
func (a api) listText(query string) (entries []object) {
	for next := ""; ; {
		page := a.expect(200, "GET /v1/kv?"+query+"&after="+url.QueryEscape(next), "").fields
		for _, e := range page["keys"].([]any) {
			entries = append(entries, e.(object))
		}
		if next = page["next"].(string); next == "" {
			return entries
		}
	}
}

func fieldOfEach(entries []object, name string) (values []any) {
	for _, e := range entries {
		values = append(values, e[name])
	}
	return values
}

func TestTextKeyIsSetReadAndDeleted(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	const url = " /v1/kv/app/config"
	a.expect(404, "GET"+url, "")
	a.expect(412, "PUT"+url, "x", anyEntry)
	first := a.expect(201, "PUT"+url, "[80,90,100]")
	a.requireValue("app/config", "[80,90,100]")
	second := a.expect(200, "PUT"+url, "<script>\x00\xff")
	require.Equal(t, []any{second.tag(), first.fields["token"]}, []any{second.etag, second.fields["token"]})
	got := a.expect(200, "GET"+url+"?stale", "")
	require.Equal(t, []string{"<script>\x00\xff", second.etag, "application/octet-stream", "nosniff"},
		[]string{got.Body.String(), got.etag, got.Header().Get("Content-Type"), got.Header().Get("X-Content-Type-Options")})
	a.expect(304, "GET"+url, "", "If-None-Match:"+second.etag)

	require.Equal(t, second.etag, a.expect(412, "PUT"+url, "x", "If-Match:"+first.etag).etag)
	require.Equal(t, second.etag, a.expect(412, "PUT"+url, "x", create).etag)
	a.expect(400, "PUT"+url, "x", "If-Macth:"+first.etag)
	a.expect(412, "DELETE"+url, "", "If-Match:"+first.etag)
	a.expect(200, "PUT"+url, "", "If-Match:"+second.etag)
	require.Equal(t, `<<>>`, a.expect(200, "GET /v1/key?key=%3C%3C%22app/config%22%3E%3E", "").fields["value"])
	a.expect(204, "DELETE"+url, "")
	a.expect(404, "DELETE"+url, "")
	a.expect(201, "PUT"+url, "x", create)
	a.expect(200, "PUT"+url, "y")
}

func TestTextConditionAcceptsTagFromCompressingProxy(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for _, format := range []string{`If-Match: W/"%s"`, `If-Match: "%s-gzip"`, `If-Match: "other", W/"%s--br"`} {
		first := fmt.Sprintf(format, a.expect(201, "PUT /v1/kv/k", "1").fields["rev"])
		a.expect(200, "GET /v1/kv/k", "", first)
		second := fmt.Sprintf(format, a.expect(200, "PUT /v1/kv/k", "2", first).fields["rev"])
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			a.expect(412, method+" /v1/kv/k", "", first)
		}
		a.expect(204, "DELETE /v1/kv/k", "", second)
	}
	a.expect(400, "PUT /v1/kv/k", "1", `If-Match: W/"other"`)
}

func TestSetNamesWhatPreventsIt(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	a.expect(201, "PUT /v1/kv/id?permanent", "1")
	a.expect(200, "PUT /v1/kv/id?permanent", "1")
	a.expect(412, "PUT /v1/kv/id?permanent", "1", create)
	for _, line := range []string{"PUT /v1/kv/id?permanent", "PUT /v1/kv/id", "DELETE /v1/kv/id"} {
		require.Regexp(t, `"id": .*permanent`, a.expect(409, line, "2").fields["error"])
	}

	putMutable(t, b, []byte("term"), []int{80, 90, 100})
	a.expect(406, "GET /v1/kv/term", "")
	require.Contains(t, a.expect(409, "PUT /v1/kv/term", "2").fields["error"], "another type")
	a.expect(409, "PUT /v1/kv/term", "2", anyEntry)
	a.expect(204, "DELETE /v1/kv/term", "")
	a.expect(201, "PUT /v1/kv/term", "2")
	require.Contains(t, a.expect(409, "PUT /v1/kv/term?permanent", "2").fields["error"], "delete it first")

	a.expect(201, "PUT /v1/kv/lease?ttl=1h", "1")
	a.expect(200, "PUT /v1/kv/lease?ttl=1h", "2")
	require.Contains(t, a.expect(423, "PUT /v1/kv/lease", "3").fields["error"], "a ttl")
	require.Contains(t, a.expect(409, "POST /v1/locks/term?wait=0ms&session="+a.openSession("1h"), "").fields["error"], "delete the key")
	a.expect(423, "PUT /v1/kv/lease?session="+a.openSession("1h"), "3")
	a.requireValue("lease", "2")
	for _, query := range []string{"ttl=0", "ttl=10", "ttl=1s&permanent", "ttl=1s&session=x", "session=x&permanent", "mutable"} {
		a.expect(400, "PUT /v1/kv/new?"+query, "1")
	}
}

func TestKeyInPathIsNeverCleaned(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	keys := []any{".", "..", "/a", "50%", "a+b c", "a/", "a/../b", "a/./b", "a//b", "a/b", "b", "user:1", "é?#"}
	escape := strings.NewReplacer("%", "%25", " ", "%20", "?", "%3F", "#", "%23").Replace
	for _, key := range keys {
		require.Equal(t, key, a.expect(201, "PUT /v1/kv/"+escape(key.(string)), key.(string)).fields["key"])
	}
	entries := a.listText("limit=2")
	require.Equal(t, keys, fieldOfEach(entries, "key"))
	require.Equal(t, keys, fieldOfEach(entries, "value"))
	a.requireValue("a%2F%2Fb", "a//b")
	for _, key := range []string{"", "sale%10", "%FF"} {
		a.expect(400, "PUT /v1/kv/"+key, "1")
	}
	for _, line := range []string{"DELETE //v1/kv/a//b", "DELETE /v1//locks/a", "DELETE /x/../v1/kv/a//b", "PUT /v1/kv", "POST /v1/locks",
		"POST /v1/sessions//renew", "DELETE /v1/sessions/"} {
		w := httptest.NewRecorder()
		a.ServeHTTP(w, newRequest(strings.Replace(line, " ", " http://localhost", 1), nil))
		require.Equal(t, 400, w.Code, line)
	}
}

func TestTextListingHasOnlyTextKeys(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	bytes := strings.Repeat("\xff\x00", 5000)
	for _, pair := range [][2]any{{[]byte(""), []byte("empty")}, {[]byte("p/\x01"), []byte("")}, {[]byte("p/bytes"), []byte(bytes)},
		{[]byte("p/term"), etf.Atom("a")}, {[]byte("p/\xff"), 1}, {"p/string", 1}, {[]byte("q"), 1}} {
		putMutable(t, b, pair[0], pair[1])
	}
	require.Equal(t, []any{"", "p/\x01", "p/bytes", "p/term", "q"}, fieldOfEach(a.listText("limit=1"), "key"))
	entries := a.listText("prefix=p/")
	require.Equal(t, []any{"", nil, nil}, fieldOfEach(entries, "value"))
	require.Equal(t, []any{nil, base64.StdEncoding.EncodeToString([]byte(bytes)), nil}, fieldOfEach(entries, "value_base64"))
	require.Equal(t, []any{nil, nil, "a"}, fieldOfEach(entries, "value_term"))
}

func TestPrefixDeleteKeepsHeldAndPermanentKeys(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for i := range 100 {
		a.expect(201, fmt.Sprint("PUT /v1/kv/p/", i), "1")
	}
	a.expect(201, "PUT /v1/kv/p", "1")
	a.expect(201, "PUT /v1/kv/p/lease?ttl=1h", "1")
	a.expect(200, "POST /v1/locks/p/lock?session="+a.openSession("1h"), "1")
	a.expect(201, "PUT /v1/kv/p/permanent?permanent", "1")
	for _, query := range []string{"", "?prefix=", "?prefix=p++", "?prefx=p"} {
		a.expect(400, "DELETE /v1/kv"+query, "")
	}
	a.expect(400, "DELETE /v1/kv?prefix=p/", "", `If-Match: "1.a@h#1"`)
	require.Equal(t, object{"deleted": 100.0, "kept": 3.0}, a.expect(200, "DELETE /v1/kv?prefix=p/", "").fields)
	require.Equal(t, []any{"p", "p/lease", "p/lock", "p/permanent"}, fieldOfEach(a.listText(""), "key"))
}

func TestTextWatchNeedsOnlyReadAccess(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	first := a.expect(201, "PUT /v1/kv/p/a", "two\nlines").fields
	first["event"], first["value"] = "chosen", "two\nlines"
	reader := api{t, web.Handler(b.Store(), web.Options{OwnAuthentication: true})}
	var watches []*events
	for _, target := range []string{"kv/p/a?watch", "kv?prefix=p/&watch", "kv?watch", "events?key=p/a", "events?prefix=p/", "events"} {
		w := reader.stream("GET /v1/"+target, "TextEvent", "Authorization:", "Origin: http://localhost")
		require.Equal(t, first, w.expect("chosen"))
		w.expect("current")
		watches = append(watches, w)
	}
	putMutable(t, b, "p/a", 1)
	putMutable(t, b, []byte("p/\xff"), 1)
	a.expect(204, "DELETE /v1/kv/p/a", "")
	for _, w := range watches {
		require.Equal(t, "p/a", w.expect("erased")["key"])
	}
	a.expect(400, "GET /v1/kv/p/a?watch&stale", "")
	a.expect(400, "GET /v1/events?key=a&prefix=a", "")
	a.expect(400, "GET /v1/events?key=c++", "")
	a.expect(400, "GET /v1/kv?watch&limit=1", "")
}

func TestOnlyARevOverridesTheHolderOfAKey(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	holder, other := a.expect(201, "POST /v1/sessions?ttl=1h", "").fields["id"], a.expect(201, "POST /v1/sessions?ttl=1h", "").fields["id"]
	a.expect(200, fmt.Sprint("POST /v1/locks/leader?session=", holder), "first")
	a.expect(423, fmt.Sprint("PUT /v1/kv/leader?session=", other), "second", "If-Match: *")
	a.expect(200, fmt.Sprint("PUT /v1/kv/leader?session=", other), "second", "If-Match: "+a.expect(200, "GET /v1/kv/leader", "").etag)
}
