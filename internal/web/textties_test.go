package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/driver"
)

func (r response) ties() string { return r.Header().Get("PaxosKV-Ties") }

func TestTextPutShowsTiesOfKey(t *testing.T) {
	a, _ := newSingleAPI(t, driver.Limits{})
	require.Equal(t, "permanent", a.expect(201, "PUT /v1/kv/p?permanent", "1").ties())
	mutable := a.expect(200, "PUT /v1/kv/m", "2", "If-Match:"+a.expect(201, "PUT /v1/kv/m", "1").etag)
	require.Equal(t, "mutable", mutable.ties())
	require.NotContains(t, mutable.fields, "ties", "the schema of release 0.4 forbids it")
	for query, want := range map[string]string{"session=" + a.openSession("1h"): "^session$", "ttl=1h": `^until \S+Z$`} {
		named := a.expect(201, "PUT /v1/kv/k?"+query, "1")
		require.Regexp(t, want, named.ties())
		require.NotContains(t, named.fields, "ties")
		kept := a.expect(200, "PUT /v1/kv/k", "2", "If-Match:"+named.etag)
		require.Equal(t, named.ties(), kept.ties())
		require.Equal(t, []any{named.ties()}, kept.fields["ties"])
		a.expect(204, "DELETE /v1/kv/k", "")
	}
	a.expect(201, `PUT /v1/key?raw&key=<<"k">>&tie=<<"m">>`, "1", create)
	tied := a.expect(200, "PUT /v1/kv/k", "2", "If-Match:"+a.expect(200, "GET /v1/kv/k", "").etag)
	require.Equal(t, "key", tied.ties(), "the token may lack the right to that key")
}
