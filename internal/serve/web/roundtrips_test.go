package web_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// step is the time between two batches of held replies.
const step = 20 * time.Millisecond

// A steppedNode is a member whose incoming frames and clock readings a test can hold back.
type steppedNode struct {
	buckettest.Peer
	api    api
	bucket *bucket.Bucket
	// othersAhead is the offset that the other members' clocks report.
	othersAhead time.Duration

	mu        sync.Mutex
	isHolding bool
	held      []func()
}

// startSteppedNodes starts a cluster of three. othersAhead applies to the first node.
func startSteppedNodes(t *testing.T, othersAhead time.Duration) (*drivertest.Net[*steppedNode], []*steppedNode) {
	parts.Long(t)
	return drivertest.NewCluster(t, 3, 3, func(p *drivertest.Life[*steppedNode]) *steppedNode {
		n := &steppedNode{othersAhead: othersAhead}
		othersAhead = 0
		n.Peer = buckettest.PeerOf(bucket.Of(&drivertest.CallingNode{Node: &p.Node, Serve: n.reply}, p))
		require.NoError(t, n.Driver.Attach(p, driver.Options{Size: 3}, nil))
		n.api, n.bucket = newAPI(t, n.Store), buckettest.Open(n.Store, bucket.DefaultBucket)
		return n
	})
}

// reply is the other members' reply to a call of their cluster service.
func (n *steppedNode) reply(member string, request etf.Term, send func(etf.Term)) {
	if request != etf.Atom("clock") {
		send(etf.Tuple{etf.Atom("ok"), driver.Capabilities()})
		return
	}
	n.deliver(func() {
		now := time.Now().Add(n.othersAhead)
		send(clocks.Reading{Node: member, Now: now.UnixMicro()})
	})
}

// setOldSamples leaves the node with the samples of a client that renews every ten seconds.
func (n *steppedNode) setOldSamples(ahead time.Duration) {
	cfg, _, _ := n.Driver.Membership()
	for _, member := range paxos.Names(cfg.Members()) {
		if member != n.Name() {
			n.Driver.Clocks.Record(member, time.Now().Add(-10*time.Second), ahead, step)
		}
	}
}

func (n *steppedNode) Receive(frame []byte) { n.deliver(func() { n.Store.Driver.Receive(frame) }) }

func (n *steppedNode) deliver(arrive func()) {
	n.mu.Lock()
	if n.isHolding {
		n.held, arrive = append(n.held, arrive), func() {}
	}
	n.mu.Unlock()
	arrive()
}

// release delivers what is held, and sets whether later arrivals are held.
func (n *steppedNode) release(holdsLater bool) {
	n.mu.Lock()
	held := n.held
	n.held, n.isHolding = nil, holdsLater
	n.mu.Unlock()
	for _, arrive := range held {
		arrive()
	}
}

// countRoundTrips serves a request, and returns how many batches of replies that took. No batch has
// the reply to a message that it causes. So a slow machine can raise the count, but never lower it.
func (n *steppedNode) countRoundTrips(t *testing.T, code int, line string) (batches int) {
	n.release(true)
	defer n.release(false)
	for response := n.api.begin(t.Context(), line); ; batches++ {
		select {
		case got := <-response:
			require.Equal(t, code, got.Code, "%s: %s", line, got.Body)
			return batches
		case <-time.After(step):
			n.release(true)
		}
	}
}

func TestRoundTripsOfCommonRequests(t *testing.T) {
	_, nodes := startSteppedNodes(t, 0)
	n, other := nodes[0], nodes[1]
	id, keys := other.api.openSession("1h"), 0
	n.api.expect(200, "POST /v1/sessions/"+id+"/renew", "")
	for _, c := range []struct {
		name, request string
		// earlier, unless it is empty, creates the key on another node.
		earlier          string
		code, roundTrips int
	}{
		{"set", "PUT /v1/kv/%s", "", 201, 1},
		{"get", "GET /v1/kv/%s", "PUT /v1/kv/%s", 200, 1},
		{"delete", "DELETE /v1/kv/%s", "PUT /v1/kv/%s", 204, 1},
		{"delete in a session", "DELETE /v1/kv/%s", "PUT /v1/kv/%s?session=" + id, 204, 1},
		{"delete of no value", "DELETE /v1/kv/%s", "", 404, 1},
		{"put in a session", "PUT /v1/kv/%s?session=" + id, "", 201, 2},
		{"replacement in a session", "PUT /v1/kv/%s?session=" + id, "PUT /v1/kv/%s?session=" + id, 200, 2},
		{"free lock", "POST /v1/locks/%s?session=" + id, "", 200, 2},
		{"renewal", "POST /v1/sessions/" + id + "/renew%.0s", "", 200, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			expect.Eventually(t, fmt.Sprint(c.roundTrips, " round trips"), func() (bool, any) {
				keys++
				key := fmt.Sprint("key", keys)
				if c.earlier != "" {
					other.api.expect(201, fmt.Sprintf(c.earlier, key), "")
					n.api.expect(200, "GET /v1/kv/"+key, "")
				}
				n.setOldSamples(0)
				counted := n.countRoundTrips(t, c.code, fmt.Sprintf(c.request, key))
				return counted == c.roundTrips, counted
			})
		})
	}
}
