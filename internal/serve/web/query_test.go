package web_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

func TestEveryRouteRejectsUnknownAndMalformedParameters(t *testing.T) {
	t.Parallel()
	_, b := newSingleAPI(t, driver.Limits{})
	h := web.Handler(b.Store(), web.Options{WriteToken: writeToken, Profiles: http.DefaultServeMux})
	code := func(line string) int {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, newRequest(line, nil))
		return w.Code
	}
	finite := []string{"/?", "/main.js?", "/key?term=a&", "/metrics?", "/metrics?name[]=a&name[]=b&", "/livez?", "/readyz?verbose&",
		"/v1/openapi.json?", "/v1/status?", "/v1/cluster?", "/v1/key?key=a&", "/v1/keys?after=&", "/debug/pprof/goroutine?debug=1&"}
	for _, target := range finite {
		require.Equal(t, 200, code("GET "+target+"_=1&_=2&_t=%"), target)
	}
	for _, target := range append(finite, "/live?", "/v1/watch?") {
		for _, rest := range []string{"bukcet=B", "=1", "%zz", "_=1;bucket=B", "bucket=", "bucket=PaxosKV&bucket=PaxosKV", "Bucket=PaxosKV"} {
			require.Equal(t, 400, code("GET "+target+rest), target+rest)
		}
	}
	require.Equal(t, 404, code("GET /v1/kyes?bucket=B"))
}

// curl sends -d as the body, also with -X GET or -X DELETE.
func TestParametersInBodyAreRejected(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	a.expect(201, "PUT /v1/key?key=k&mutable&_=1", "1", create)
	a.expect(400, "GET /v1/keys", "prefix=x")
	for _, body := range []string{`{"bucket": "B"}`, "{bucket: B}", "by=me&bucket=B",
		"--x\r\nContent-Disposition: form-data; name=\"bucket\"\r\n\r\nB\r\n--x--"} {
		a.expect(400, "DELETE /v1/key?key=k", body, anyEntry)
	}
	a.expect(204, "DELETE /v1/key?key=k", "{}", anyEntry)
}

// listKeys returns the keys on all pages of a query.
func listKeys(t *testing.T, a api, query string) (keys []string) {
	var page struct {
		Keys []struct{ Key string }
		Next string
	}
	for first := true; first || page.Next != ""; first = false {
		got := a.expect(http.StatusOK, "GET /v1/keys?"+query+"&after="+page.Next, "")
		require.NoError(t, json.Unmarshal(got.Body.Bytes(), &page))
		for _, k := range page.Keys {
			keys = append(keys, k.Key)
		}
	}
	return keys
}

func TestSortedKeysArePagedInKeyOrder(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	for _, key := range []string{"b", "a/2", "a/10", "a/1"} {
		_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: key, Value: 1})
		require.NoError(t, err)
	}
	require.Equal(t, []string{`"a/1"`, `"a/10"`, `"a/2"`, `"b"`}, listKeys(t, a, "limit=2&sorted"))
	require.Equal(t, []string{`"a/10"`, `"a/2"`, `"b"`}, listKeys(t, a, "limit=2&start_after=%22a/1%22"))
	require.Equal(t, []string{`"a/10"`, `"a/2"`}, listKeys(t, a, "limit=2&start_after=%22a/1%22&prefix=%22a/%22"))
	a.expect(400, "GET /v1/keys?start_after=a/1", "")
}

func TestKeysWithPrefixListsOnlyThoseKeys(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	var want []string
	for i := range 20 {
		for _, group := range []string{"jobs/", "users/"} {
			_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: fmt.Sprint(group, i), Value: 1})
			require.NoError(t, err)
		}
		want = append(want, fmt.Sprintf(`"jobs/%d"`, i))
	}
	list := func(prefix string) []string { return listKeys(t, a, "limit=3&prefix="+url.QueryEscape(prefix)) }
	require.ElementsMatch(t, want, list(`"jobs/"`))
	require.Empty(t, list(`"x"`))
	a.expect(400, "GET /v1/keys?prefix=", "")
	a.expect(400, "GET /v1/keys?prefix=jobs/", "")
	for _, whole := range []string{"jobs", "%27jobs/%27", "2026"} { // they would list none of the keys that start with their text
		a.expect(400, "GET /v1/keys?prefix="+whole, "")
	}
}
