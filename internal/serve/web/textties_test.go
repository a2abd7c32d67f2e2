package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func (r response) ties() string { return r.Header().Get("PaxosKV-Ties") }

func TestTextPutShowsTiesOfKey(t *testing.T) {
	t.Parallel()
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

func TestTiesOfTextPutReplaceTheOldOnes(t *testing.T) {
	parts.Long(t)
	n := apptest.Store(t)
	_, err := apptest.Start(t, n, "", sup.BucketWith("B", sup.BucketOptions{Emptiable: true}))
	require.NoError(t, err)
	a := newAPI(t, bucket.OfNode(n))
	for _, in := range []string{"?bucket=PaxosKV", "?bucket=B"} {
		put := "PUT /v1/kv/k" + in
		session := a.expect(201, "POST /v1/sessions"+in+"&ttl=1h", "").fields["id"].(string)
		held := a.expect(200, put+"&session="+session, "2", "If-Match:"+a.expect(201, put+"&ttl=1h", "1").etag)
		require.Equal(t, "session", held.ties())
		pinned := a.expect(200, put+"&ttl=1h", "3", "If-Match:"+held.etag)
		require.Regexp(t, `^until \S+$`, pinned.ties())
		require.Greater(t, pinned.fields["token"], held.fields["token"], "the session's tenure is over")
		a.expect(204, "DELETE /v1/sessions/"+session+in, "")
		require.Equal(t, pinned.fields["token"], a.expect(200, put+"&ttl=1h", "4").fields["token"])
	}
	require.NoError(t, bucket.OfNode(n).Bucket("B").Empty(t.Context()))
	a.expect(404, "GET /v1/kv/k?bucket=B", "")
}
