package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// This file has unusual requests for which release 0.3 had the correct result.

func TestBodyWithoutParametersIsIgnored(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for _, body := range []string{`{"by":"cleanup"}`, "by=cleanup", "reason: old", "timeout=5s",
		`{"bucket":"PaxosKV","key":"k"}`, `{"audit":{"bucket":"logs"}}`} {
		for _, url := range []string{" /v1/key?key=k", " /v1/kv/k"} {
			a.expect(201, "PUT"+strings.Replace(url, "?", "?mutable&", 1), "1", create)
			a.expect(200, "GET"+url, body)
			a.expect(204, "DELETE"+url, body, anyEntry)
		}
	}
}

func TestConditionsOnDatesAreIgnored(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	const date = ": Sat, 01 Jan 2000 00:00:00 GMT"
	for _, name := range []string{"If-Modified-Since", "If-Range", "If-Unmodified-Since"} {
		lease := a.expect(201, "PUT /v1/key?key=k&until=1h", "1", create, name+date)
		a.expect(200, "POST /v1/renew?key=k&until=1h", lease.tag(), name+date)
		a.expect(200, "PUT /v1/key?key=k", "2", anyEntry, name+date)
		a.expect(204, "DELETE /v1/key?key=k", "", anyEntry, name+date)
	}
	a.expect(201, "PUT /v1/kv/k", "1", "If-Modified-Since"+date)
	a.expect(400, "PUT /v1/kv/k", "2", "If-Unmodified-Since"+date) // its only protection
	a.expect(204, "POST /v1/commit", `[{"op":"delete","key":"k"}]`, "If-Modified-Since"+date)
}

func TestValidUTF8IsAcceptedWithAnyLabel(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	send := func(line, body string, headers ...string) int {
		r := newRequest(line, strings.NewReader(body), headers...)
		r.Header.Set("Content-Type", "text/plain; charset=ISO-8859-1")
		return a.send(r).Code
	}
	require.Equal(t, 201, send("PUT /v1/key?key=k", `"Zoë"`, create))
	require.Equal(t, "Zoë", a.expect(200, "GET /v1/key?key=k", "").fields["text"])
	require.Equal(t, 204, send("POST /v1/commit", `[{"op":"set","key":"k","value":"Zoë"}]`))
	a.requireValue("k", "Zoë")
}

func TestSpacesAroundTermAreIgnored(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for sent, key := range map[string]string{"%20a": "a", "+b": "b", "c%20": "c", "%2049": "49",
		"+%7Bd%7D+": "{d}", "+%22e%22+": `"e"`} {
		require.Equal(t, key, a.expect(201, "PUT /v1/key?key="+sent, " 1 ", create).fields["key"])
		a.expect(201, fmt.Sprintf("PUT /v1/key?key=[%s]&tie=%s", key, sent), "1", create)
	}
	a.expect(400, "PUT /v1/key?key=k&tie=c++", "1", create)
	a.expect(204, "POST /v1/commit?terms", `[{"op":"set","key":" k","value":" 1 "}]`)
}
