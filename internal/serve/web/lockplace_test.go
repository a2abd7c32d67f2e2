package web_test

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// queue is a held lock in a cluster whose node 3 is a spare.
type queue struct {
	t       *testing.T
	cluster *paxoskvtest.Cluster
	nodes   []api
	holder  string
}

const lockOf = " /v1/locks/k?session="

func newQueue(t *testing.T) queue {
	q := queue{t: t, cluster: storetest.WithSpare(t)}
	q.nodes = clusterAPIs(t, q.cluster, 4)
	q.holder = q.nodes[1].openSession("1h")
	q.nodes[1].expect(200, "POST"+lockOf+q.holder, "")
	return q
}

// join starts a request on a node, and waits until that node has a number of waiters.
func (q queue) join(node int, session string, waiters int) <-chan *httptest.ResponseRecorder {
	pending := q.nodes[node].begin(q.t.Context(), "POST"+lockOf+session+"&wait=50s")
	awaitWaiters(q.t, bucket.OfNode(q.cluster.Node(node)), waiters)
	return pending
}

// settle lets a further waiter time out on a node, so that the puts of the others have ended.
func (q queue) settle(node int) {
	q.nodes[node].expect(423, "POST"+lockOf+q.nodes[node].openSession("1h")+"&wait=300ms", "")
}

func TestRepeatedLockRequestKeepsItsPlaceUntilItUnlocks(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	a := q.nodes[3]
	first, second, third := a.openSession("1h"), a.openSession("1h"), a.openSession("1h")
	q.nodes[0].expect(423, "POST"+lockOf+first+"&wait=20ms", "")
	secondDone, thirdDone := q.join(3, second, 1), q.join(3, third, 2)
	a.expect(423, "POST"+lockOf+first+"&wait=20ms", "")
	firstDone := q.join(3, first, 3)
	q.settle(3)
	a.unlock(lockOf + q.holder)
	requireCode(t, 200, firstDone)

	a.unlock(lockOf + first)
	requireCode(t, 200, secondDone)
	awaitWaiters(t, bucket.OfNode(q.cluster.Node(3)), 1)
	firstDone = q.join(3, first, 2)
	q.settle(3)
	a.unlock(lockOf + second)
	requireCode(t, 200, thirdDone)
	require.Empty(t, firstDone)
}

func TestWaiterOfStoppingNodeKeepsItsPlace(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	a := q.nodes[3]
	first, second := a.openSession("1h"), a.openSession("1h")
	refused := q.join(0, first, 1)
	q.settle(0)
	secondDone := q.join(3, second, 1)
	bucket.OfNode(q.cluster.Node(0)).Gate.Close()
	require.Contains(t, expect.Receive(t, "the refusal", refused).Body.String(), `"closed"`)

	firstDone := q.join(3, first, 2)
	q.settle(3)
	a.unlock(lockOf + q.holder)
	requireCode(t, 200, firstDone)
	require.Empty(t, secondDone)
}
