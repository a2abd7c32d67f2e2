package web_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Requests start from what their node has learned, which these tests make outdated.

func TestDeleteFromOutdatedEntry(t *testing.T) {
	net, nodes := startSteppedNodes(t, 0)
	n, other := nodes[0].api, nodes[1].api
	old := make(map[string]string)
	for _, key := range []string{"changed", "oldrev", "newrev", "deleted"} {
		old[key] = n.expect(201, "PUT /v1/kv/"+key, "old").etag
	}
	var current string
	missing(net, nodes, func() {
		other.expect(200, "PUT /v1/kv/changed", "new")
		other.expect(200, "PUT /v1/kv/oldrev", "new")
		current = other.expect(200, "PUT /v1/kv/newrev", "new").etag
		other.expect(204, "DELETE /v1/kv/deleted", "")
	})
	n.expect(204, "DELETE /v1/kv/changed", "")
	n.expect(412, "DELETE /v1/kv/oldrev", "", "If-Match:"+old["oldrev"]+","+current)
	n.expect(204, "DELETE /v1/kv/newrev", "", "If-Match:"+old["oldrev"]+","+current)
	n.expect(404, "DELETE /v1/kv/deleted", "")
	other.expect(404, "GET /v1/kv/changed", "")
	other.expect(200, "GET /v1/kv/oldrev", "")
}

func TestNodeThatMissedTheEndOfASessionReportsIt(t *testing.T) {
	net, nodes := startSteppedNodes(t, 0)
	n, other := nodes[0].api, nodes[1].api
	n.expect(201, "PUT /v1/kv/mutable", "old")
	n.expect(201, "PUT /v1/kv/lease?ttl=1h", "old")
	requests := []func(id string){
		func(id string) { n.expect(410, "POST /v1/sessions/"+id+"/renew", "") },
		func(id string) { n.expect(410, "PUT /v1/kv/new?session="+id, "") },
		func(id string) { n.expect(410, "PUT /v1/kv/mutable?session="+id, "") },
		func(id string) { n.expect(410, "PUT /v1/kv/lease?session="+id, "") },
		func(id string) { n.expect(410, "PUT /v1/kv/new?session="+id, "", "If-Match:*") },
		func(id string) { n.expect(410, "POST /v1/locks/new?session="+id, "") },
		func(id string) {
			_, err := coord.RecallSession(t.Context(), nodes[0].bucket, id, "another owner")
			require.ErrorIs(t, err, status.ErrErased)
		},
	}
	var ids []string
	for range requests {
		ids = append(ids, n.openSession("1h"))
	}
	missing(net, nodes, func() {
		for _, id := range ids {
			other.expect(204, "DELETE /v1/sessions/"+id, "")
		}
	})
	for i, request := range requests {
		nodes[0].setOldSamples(0)
		request(ids[i])
	}
	other.expect(404, "GET /v1/kv/new", "")
	require.Equal(t, "old", other.expect(200, "GET /v1/kv/mutable", "").Body.String())
}

// missing runs change while the first node receives nothing.
func missing(net *drivertest.Net[*steppedNode], nodes []*steppedNode, change func()) {
	for _, other := range nodes[1:] {
		net.SetMute(nodes[0], other, true)
		defer net.SetMute(nodes[0], other, false)
	}
	change()
}

func TestRenewalFromOutdatedClockSamples(t *testing.T) {
	for name, c := range map[string]struct{ sampled, ahead time.Duration }{
		"the clocks were set forward": {0, 10 * time.Minute},
		"the clocks were set back":    {24 * time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			_, nodes := startSteppedNodes(t, c.ahead)
			n, id := nodes[0], nodes[1].api.openSession("1h")
			n.setOldSamples(c.sampled)
			began := time.Now()
			n.api.expect(200, "POST /v1/sessions/"+id+"/renew", "")
			key := etf.Tuple{etf.Atom("paxos_kv_sessions"), []byte(id)}
			session, err := bucket.Read(t.Context(), n.bucket, bucket.Query{Key: key})
			require.NoError(t, err)
			lasts := time.UnixMilli(paxos.Deadline(session.Ties)).Add(-c.ahead)
			require.WithinRange(t, lasts, began.Add(time.Hour), time.Now().Add(time.Hour+time.Second))
		})
	}
}
