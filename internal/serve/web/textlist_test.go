package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

func TestTextListingShowsTiesOnRequest(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	var want []any
	for i, query := range []string{"", "permanent", "ttl=1h", "session=" + a.openSession("1h")} {
		ties := a.expect(201, fmt.Sprintf("PUT /v1/kv/%d?%s", i, query), "v").Header().Get("PaxosKV-Ties")
		require.True(t, strings.HasPrefix(ties, []string{"mutable", "permanent", "until 20", "session"}[i]), ties)
		want = append(want, []any{ties})
	}
	require.Equal(t, want, fieldOfEach(a.listText("ties&limit=3"), "ties"))
	require.Equal(t, want, fieldOfEach(a.listText("ties&values=false"), "ties"))
	require.Equal(t, make([]any, 4), fieldOfEach(a.listText(""), "ties"), "the schema of release 0.4 forbids the field")
}

func TestTextListingOmitsValuesOrOnlyCounts(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	const large = 5 // their values would fill several pages
	for i := range large {
		a.expect(201, fmt.Sprint("PUT /v1/kv/app/", i), strings.Repeat("\xff", 600<<10))
	}
	putMutable(t, b, []byte("app/term"), 1)
	putMutable(t, b, []byte("app/\xff"), 1)
	a.expect(201, "PUT /v1/kv/other", "v")

	entries := a.listText("prefix=app/&values=false")
	require.Len(t, entries, large+1)
	require.Empty(t, a.expect(200, "GET /v1/kv?prefix=app/&values=false", "").fields["next"])
	for _, e := range entries {
		require.Len(t, e, 3, "key, rev and token")
	}
	for prefix, count := range map[string]float64{"&prefix=app/": large + 1, "": large + 2, "&prefix=none": 0} {
		require.Equal(t, object{"keys": []any{}, "next": "", "count": count}, a.expect(200, "GET /v1/kv?count"+prefix, "").fields)
	}
	for _, query := range []string{"count&limit=1", "count&ties", "count&watch", "watch&values=false", "values=no"} {
		a.expect(400, "GET /v1/kv?"+query, "")
	}
}

func TestValidJSONHasItsTypeForClientThatPrefersIt(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	const json, bytes, targets = "application/json", "application/octet-stream", ` [{"targets": ["a:1"]}]` + "\r\n"
	typeOf := func(value, accept string) string {
		a.send(newRequest("PUT /v1/kv/k", strings.NewReader(value)))
		got := a.expect(200, "GET /v1/kv/k", "", "Accept: "+accept)
		require.Equal(t, []string{value, "Accept"}, []string{got.Body.String(), got.Header().Get("Vary")})
		return got.Header().Get("Content-Type")
	}
	for accept, want := range map[string]string{
		json: json, "Application/JSON; charset=utf-8": json, json + ", text/plain, */*": json, bytes + ";q=0.5, " + json: json,
		"": bytes, "*/*": bytes, "text/html": bytes, json + ";q=0": bytes, bytes + ", " + json: bytes,
	} {
		require.Equal(t, want, typeOf(targets, accept), accept)
	}
	for _, value := range []string{"", "{", "{} {}", "\"\xff\"", "\uFEFF{}", "<script>"} {
		require.Equal(t, bytes, typeOf(value, json), value)
	}
}
