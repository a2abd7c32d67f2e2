package web_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// storeRequests has valid requests for the routes that use a bucket. Words in capitals after a $
// are replaced.
var storeRequests = []struct{ line, body, header string }{
	{"GET /v1/kv/$KEY?", "", "If-Match: $TAG"},
	{"PUT /v1/kv/$KEY?", "1", "If-Match: $TAG"},
	{"PUT /v1/kv/new?session=$SESSION", "1", ""},
	{"DELETE /v1/kv/$KEY?", "", "If-Match: $TAG"},
	{"GET /v1/kv?after=$KEY", "", ""},
	{"DELETE /v1/kv?prefix=p", "", ""},
	{"GET /v1/events?key=$KEY", "", ""},
	{"POST /v1/commit?", `[{"op":"if_rev","key":"$KEY","rev":$JSONTAG},{"op":"delete","key":"$KEY"}]`, ""},
	{"POST /v1/commit?", `[{"op":"create","key":"new","value":"","session":"$SESSION"}]`, ""},
	{"POST /v1/sessions?ttl=1h", "", ""},
	{"POST /v1/sessions/$SESSION/renew?", "", ""},
	{"DELETE /v1/sessions/$SESSION?", "", ""},
	{"POST /v1/locks/$KEY?session=$SESSION", "1", ""},
	{"DELETE /v1/locks/$KEY?session=$SESSION", "", ""},
	{`GET /v1/key?key=<<"$KEY">>`, "", "If-Match: $TAG"},
	{`PUT /v1/key?key=<<"$KEY">>`, "1", "If-Match: $TAG"},
	{`DELETE /v1/key?key=<<"$KEY">>`, "", "If-Match: $TAG"},
	{`POST /v1/renew?key=<<"$KEY">>&until=1h`, "$TAG", ""},
	{`GET /v1/keys?start_after=<<"$KEY">>`, "", ""},
	{`GET /v1/watch?key=<<"$KEY">>`, "", ""},
}

// A variation changes those of the storeRequests whose line, body or header contains only.
type variation struct{ only, key, tag, session, query, header string }

// requests returns the changed requests.
func (v variation) requests() (all []*http.Request) {
	fill := strings.NewReplacer("$KEY", v.key, "$TAG", v.tag, "$JSONTAG", fmt.Sprintf("%q", v.tag),
		"$SESSION", v.session).Replace
	for _, r := range storeRequests {
		if strings.Contains(r.line+r.body+r.header, v.only) {
			body := strings.NewReader(fill(r.body))
			all = append(all, newRequest(fill(r.line)+"&"+v.query, body, fill(r.header), v.header))
		}
	}
	return all
}

func TestSameCauseHasSameStatusOnEveryRoute(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{Key: 200})
	valid := variation{key: "k", tag: a.expect(201, "PUT /v1/kv/k?permanent", "1").etag, session: a.openSession("1h")}
	isWrite := func(r *http.Request) bool { return r.Method != "GET" }
	for cause, c := range map[string]struct {
		want    string
		change  func(*variation)
		applies func(*http.Request) bool
	}{
		"unknown parameter": {"400 bad_request", func(v *variation) { v.query = "x=1" }, nil},
		"malformed rev":     {"400 bad_request", func(v *variation) { v.only, v.tag = "TAG", `"7"` }, nil},
		"wrong token":       {"401 unauthorized", func(v *variation) { v.header = "Authorization: Bearer x" }, isWrite},
		"web page":          {"403 forbidden", func(v *variation) { v.header = "Origin: null" }, isWrite},
		"unknown bucket":    {"404 unknown_bucket", func(v *variation) { v.query = "bucket=x" }, nil},
		"permanent key":     {"409 refused", func(v *variation) { v.only = "TAG" }, isWrite},
		"ended session":     {"410 erased", func(v *variation) { v.only, v.session = "SESSION", "x" }, nil},
		"long key":          {"413 too_large", func(v *variation) { v.only, v.key = "KEY", strings.Repeat("k", 201) }, nil},
		"another rev": {"412 changed", func(v *variation) { v.only, v.tag = "TAG", `"1.a@h#1"` },
			func(r *http.Request) bool { return r.URL.Path != "/v1/renew" }}, // it names a tenure
		"compressed body": {"415 bad_request", func(v *variation) { v.header = "Content-Encoding: gzip" },
			func(r *http.Request) bool { return r.ContentLength > 0 }},
	} {
		v, sent := valid, 0
		c.change(&v)
		for _, r := range v.requests() {
			if c.applies == nil || c.applies(r) {
				got := a.send(r)
				assert.Equal(t, c.want, fmt.Sprint(got.Code, " ", got.fields["reason"]), "%s: %s %.40s", cause, r.Method, r.URL)
				sent++
			}
		}
		require.Greater(t, sent, 3, cause)
	}
}

func TestEveryRouteAcceptsTagFromCompressingProxy(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for i, format := range []string{`W/"%s"`, `"%s-gzip"`, `W/"%s--br"`} {
		v := variation{only: "TAG"}
		for j := range v.requests() {
			v.key = fmt.Sprint(i, "/", j)
			v.tag = fmt.Sprintf(format, a.expect(201, "PUT /v1/kv/"+v.key+"?ttl=1h", "1").fields["rev"])
			a.expect(304, "GET /v1/kv/"+v.key, "", "If-None-Match:"+v.tag)
			r := v.requests()[j]
			require.Less(t, a.send(r).Code, 300, "%s %s with %s", r.Method, r.URL, v.tag)
		}
	}
}

func TestRoutingAndAuthenticationErrorsAreJSON(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "r3ad")
	const toRead, toWrite = `Basic realm="PaxosKV", Bearer realm="PaxosKV"`, `Bearer realm="PaxosKV writes"`
	for _, c := range []struct{ token, line, want, allow, challenge string }{
		{"none", "GET /v1/kv/k", "401 unauthorized", "", toRead},
		{"wrong", "GET /metrics", "401 unauthorized", "", toRead},
		{"none", "PUT /v1/kv/k", "401 unauthorized", "", toWrite},
		{"read", "PUT /v1/kv/k", "401 unauthorized", "", toWrite},
		{"wrong", "GET /v1/watch", "401 unauthorized", "", toWrite},
		{"write", "GET /v1/kyes", "404 unknown_route", "", ""},
		{"write", "POST /v1/kyes", "404 unknown_route", "", ""},
		{"write", "GET /v1/commit", "405 method_not_allowed", "POST", ""},
		{"write", "GET /v1/locks/a//b", "405 method_not_allowed", "POST, DELETE", ""},
		{"write", "POST /v1/kv/k", "405 method_not_allowed", "GET, HEAD, PUT, DELETE", ""},
		{"write", "POST /v1/kv", "405 method_not_allowed", "GET, HEAD, DELETE", ""},
		{"write", "PATCH /metrics", "405 method_not_allowed", "GET, HEAD", ""},
		{"write", "POST /", "405 method_not_allowed", "GET, HEAD", ""},
	} {
		got := n.send(c.token, c.line)
		var body struct{ Reason string }
		require.NoError(t, json.NewDecoder(got.Body).Decode(&body), c.line)
		require.NoError(t, got.Body.Close())
		require.Equal(t, c.want, fmt.Sprint(got.StatusCode, " ", body.Reason), c.line)
		require.Equal(t, c.allow, got.Header.Get("Allow"), c.line)
		require.Equal(t, c.challenge, strings.Join(got.Header.Values("WWW-Authenticate"), ", "), c.line)
	}
}

// Without a quorum, the store returns the cause with which the context was canceled.
func TestUnknownErrorOfChangeIsIndeterminate(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	net, buckets := buckettest.NewNet(t, 2, 2, nil)
	net.Cut(buckets[0], buckets[1], true)
	expect.Eventually(t, "the loss of the quorum", func() bool { return !buckets[0].Store().Driver.Serves() })
	a := newAPI(t, buckets[0].Store())
	put := func(cause error) response {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(cause)
		return a.send(newRequest("PUT /v1/key?key=k&raw&bucket=B&until=1h", nil, create).WithContext(ctx))
	}
	got := put(errors.New("unforeseen"))
	require.Equal(t, []any{504, "indeterminate"}, []any{got.Code, got.fields["reason"]})
	require.Contains(t, got.fields["error"], "unforeseen")
	got = put(access.ErrRevoked)
	require.Equal(t, 401, got.Code)
	require.Contains(t, got.Header().Get("WWW-Authenticate"), "Bearer")
}

func TestManualHasEveryReason(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/http.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "## Status codes")
	table, _, _ = strings.Cut(table, "\n## ")
	for _, reason := range web.Reasons() {
		require.Contains(t, table, "`"+reason+"`")
	}
}

func TestBucketThatIsDownIsUnavailableAndNotUnknown(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	b.Close(bucket.Learner)
	for _, line := range []string{"GET /v1/kv/k", "PUT /v1/kv/k", "POST /v1/sessions/ID/renew"} {
		require.Equal(t, "closed", a.expect(503, line, "").fields["reason"])
	}
	a.expect(404, "GET /v1/kv/k?bucket=other", "")
	b.Store().Driver.Close()
	a.expect(503, "GET /v1/kv/k?bucket=other", "")
}
