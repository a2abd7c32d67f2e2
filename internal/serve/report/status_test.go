package report

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// diagnosticTransport is a transport with fixed diagnostics.
type diagnosticTransport struct {
	drivertest.Links
	trouble map[string]error
}

func (d *diagnosticTransport) Link(string) (uint32, uint64) { return 5, 6 }
func (d *diagnosticTransport) Port() uint16                 { return 4000 }
func (d *diagnosticTransport) Mapper() uint16               { return 4369 }
func (d *diagnosticTransport) Trouble() map[string]error    { return d.trouble }
func (d *diagnosticTransport) Contacts() map[string]string {
	return map[string]string{"b@h": status.Linked, "c@h": status.Refused}
}
func (d *diagnosticTransport) Certificates() []status.Certificate {
	return []status.Certificate{{Name: "h", Until: 7}}
}
func (d *diagnosticTransport) Twins() map[string][]string {
	return map[string][]string{"c@h": {"1.1.1.1:1", "2.2.2.2:2"}, "b@h": {"1.1.1.1:3", "2.2.2.2:4"}}
}
func (d *diagnosticTransport) Address(name string) string { return "address of " + name }

func TestReportDescribesSingleMemberCluster(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	r := Of(h.Store)
	require.Equal(t, h.Name(), r.Node)
	require.Equal(t, h.Driver.Self().Incarnation, r.Incarnation)
	require.Equal(t, uint32(7), r.Creation)
	require.True(t, r.Quorum)
	require.True(t, r.Voting)
	require.NotEmpty(t, r.Cluster)
	require.Equal(t, []status.Seat{{Node: h.Name(), Incarnation: h.Driver.Self().Incarnation}}, r.Seats)
	require.Equal(t, []int{1, 1, 0}, []int{r.Size, r.Wished, r.Target})
	require.Equal(t, []string{"B"}, r.Buckets)
	require.Empty(t, r.Peers)
	require.Less(t, r.Up, int64(expect.Timeout/1e6))
	v, found := r.Setting("limit ties")
	require.True(t, found)
	require.Equal(t, int64(driver.DefaultLimits.Ties), v)
	require.Contains(t, r.Fills, status.Fill{Name: "requests under way", Most: int64(driver.DefaultLimits.UnderWay)})
	require.Empty(t, r.Down)
	h.Bucket.Close(bucket.Learner)
	require.Equal(t, []string{"B"}, Of(h.Store).Down)
}

// A node that has disconnected without sending a Hello is not listed.
func TestReportListsConnectedAndUnreachablePeers(t *testing.T) {
	h := buckettest.Start(t, driver.Options{Size: 3})
	h.Driver.SetTransport(&diagnosticTransport{trouble: map[string]error{"c@h": errors.New("refused"), "b@h": errors.New("old news")}})
	h.Node.Connect(h.Driver, "b@h")
	r := Of(h.Store)
	require.Equal(t, []int{4000, 4369}, []int{r.Port, r.Mapper})
	require.Equal(t, []status.Certificate{{Name: "h", Until: 7}}, r.Certificates)
	require.Equal(t, []status.Peer{
		{Node: "b@h", Connected: true, Address: "address of b@h"},
		{Node: "c@h", Address: "address of c@h", Trouble: "refused", Cause: status.Refused},
	}, r.Peers)
	require.Equal(t, []status.Twin{{Node: "b@h", Addresses: []string{"1.1.1.1:3", "2.2.2.2:4"}},
		{Node: "c@h", Addresses: []string{"1.1.1.1:1", "2.2.2.2:2"}}}, r.Twins)
	require.Empty(t, r.Cluster)
	require.False(t, r.Quorum)
	require.Contains(t, r.Fills, status.Fill{Name: "outbox to b@h", Most: int64(driver.DefaultLimits.Outbox),
		Used: fill(&r, "outbox to b@h")})
	h.Node.Connect(h.Driver)
	r = Of(h.Store)
	require.Equal(t, []status.Peer{{Node: "c@h", Address: "address of c@h", Trouble: "refused", Cause: status.Refused}}, r.Peers)
}

func fill(r *status.Report, name string) int64 {
	for _, f := range r.Fills {
		if f.Name == name {
			return f.Used
		}
	}
	return -1
}

// A loss is reported for a week, with the time at which the cluster began anew.
func TestDataLossIsReportedForAWeek(t *testing.T) {
	began := time.Date(2026, 12, 21, 20, 5, 0, 0, time.UTC)
	c := &paxos.Config{Cluster: paxos.ClusterID(began.Unix())<<32 | 5, Epoch: 1}
	require.Empty(t, recentDataLoss(c, began), "it is the first cluster")
	c.Former = 7
	require.Contains(t, recentDataLoss(c, began.Add(6*24*time.Hour)), "2026-12-21 20:05 UTC: every member")
	require.Empty(t, recentDataLoss(c, began.Add(8*24*time.Hour)))
}

func TestCensusCountsKeysByBucketAndTiedNode(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	for key, ties := range map[string][]paxos.Tie{"a": nil, "b": buckettest.Nodes(h.Name())} {
		_, err := buckettest.Put(t.Context(), h.Bucket, bucket.Query{Key: key, Value: 1, Ties: ties})
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { return len(Of(h.Store).Keys) > 0 }, expect.Timeout, time.Millisecond)
	r := Of(h.Store)
	require.Equal(t, []status.Number{{Name: "B", Value: 2}}, r.Keys)
	require.Equal(t, []status.Number{{Name: h.Name(), Value: 1}}, r.Tied)

	h.Driver.Close()
	_, kept := censuses.Load(h.Store)
	require.False(t, kept, "the census must not keep a closed store in memory")
}

func TestCensusIsRepeatedOnlyAfterAWrite(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	c := census{finishedAt: time.Now().Add(-censusMaxAge)}
	for value := range 2 { // a new key, and then a new value
		_, _, err := bucket.Set(t.Context(), h.Bucket, bucket.Query{Key: "a", Value: value}, bucket.Condition{})
		require.NoError(t, err)
		require.True(t, c.isOutdated(markOf(h.Store)))
		c.mark = markOf(h.Store)
		_, err = bucket.Read(t.Context(), h.Bucket, bucket.Query{Key: "a"})
		require.NoError(t, err)
		require.False(t, c.isOutdated(markOf(h.Store)), "after a read")
	}
}

func TestReportHasClockOffsetsOfConnectedMembersOnly(t *testing.T) {
	r := status.Report{Peers: []status.Peer{{Node: "read", Connected: true}, {Node: "unread", Connected: true}, {Node: "down"}}}
	addClocks(&r, machine.Clocks{"read": {Ahead: 5, Doubt: 1}, "down": {Ahead: 7, Doubt: 1}})
	require.Equal(t, []status.Peer{{Node: "read", Connected: true, Ahead: 5, Doubt: 1}, {Node: "unread", Connected: true}, {Node: "down"}}, r.Peers)
}
