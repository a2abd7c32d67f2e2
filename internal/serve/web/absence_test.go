package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestOnlyAQuorumReportsAbsence(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	net, buckets := buckettest.NewNet(t, 3, 3, nil)
	cutOff, connected := newAPI(t, buckets[0].Store()), newAPI(t, buckets[1].Store())
	page := site{t, web.Handler(buckets[0].Store(), web.Options{OwnAuthentication: true})}
	const url = " /v1/key?bucket=B&key=k"

	net.Mute(buckets[0], buckets[1], true)
	net.Mute(buckets[0], buckets[2], true)
	_, body := page.get("/key?term=k")
	require.NotContains(t, body, "No bucket has", "the node has yet to detect the partition")

	net.Cut(buckets[0], buckets[1], true)
	net.Cut(buckets[0], buckets[2], true)
	expect.Eventually(t, "the loss of the quorum", func() bool { return !buckets[0].Store().Driver.Serves() })
	connected.expect(201, "PUT"+url+"&timeout=1m", "1", create)
	require.Equal(t, "no_quorum", cutOff.expect(503, "GET"+url, "").fields["reason"])
	cutOff.expect(503, "GET"+url+"&raw", "")
	cutOff.expect(503, "DELETE"+url+"&timeout=20ms", "", anyEntry)
	cutOff.expect(503, "PUT"+url+"&timeout=20ms", "2", anyEntry)
	_, body = page.get("/key?term=k")
	require.Regexp(t, "unknown whether.* key k ", body)
}

func TestNodeBeforeBootstrapReportsNoAbsence(t *testing.T) {
	t.Parallel()
	parts.Long(t) // the listing waits for a quorum
	n := apptest.Node(t, app.New(app.Options{Size: 3, InMemory: true}))
	for _, path := range []string{"/v1/key?key=k", "/v1/keys"} {
		code, body := serve(t, n).get(path)
		require.Equal(t, 503, code, body)
	}
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	info, err := kv.Info(t.Context(), "k")
	require.NoError(t, err)
	require.True(t, info.Stale)
}
