package store

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
)

// describing is a distribution that reports its connections.
type describing struct {
	faketest.Links
	trouble map[string]error
}

func (d *describing) Link(string) (uint32, uint64) { return 5, 6 }
func (d *describing) Port() uint16                 { return 4000 }
func (d *describing) Mapper() uint16               { return 4369 }
func (d *describing) Trouble() map[string]error    { return d.trouble }
func (d *describing) Contacts() map[string]string {
	return map[string]string{"b@h": status.Linked, "c@h": status.Refused}
}
func (d *describing) Certificates() []status.Certificate {
	return []status.Certificate{{Name: "h", Until: 7}}
}
func (d *describing) Twins() map[string][]string {
	return map[string][]string{"c@h": {"1.1.1.1:1", "2.2.2.2:2"}, "b@h": {"1.1.1.1:3", "2.2.2.2:4"}}
}
func (d *describing) Address(name string) string { return "address of " + name }

func TestReport(t *testing.T) {
	h, b := alone(t)
	r := h.Report()
	require.Equal(t, h.Name(), r.Node)
	require.Equal(t, h.Self().Incarnation, r.Incarnation)
	require.Equal(t, uint32(7), r.Creation)
	require.True(t, r.Quorum)
	require.True(t, r.Voting)
	require.NotEmpty(t, r.Cluster)
	require.Equal(t, []status.Seat{{Node: h.Name(), Incarnation: h.Self().Incarnation}}, r.Seats)
	require.Equal(t, []int{1, 1, 0}, []int{r.Size, r.Wished, r.Target})
	require.Equal(t, []string{"B"}, r.Buckets)
	require.Empty(t, r.Peers)
	require.Less(t, r.Up, int64(patience/1e6))
	v, found := r.Setting("limit ties")
	require.True(t, found)
	require.Equal(t, int64(DefaultLimits.Ties), v)
	require.Contains(t, r.Fills, status.Fill{Name: "requests under way", Most: int64(DefaultLimits.UnderWay)})
	require.Empty(t, r.Down)
	b.Close(Learner)
	require.Equal(t, []string{"B"}, h.Report().Down)
}

// The report has the nodes that are connected, and those that cannot be reached; not one that
// is gone and never said that it runs the store.
func TestReportOfConnections(t *testing.T) {
	h, n, p := fakeHost(t, 3)
	go func() {
		for range p.Out {
		}
	}()
	h.SetTransport(&describing{trouble: map[string]error{"c@h": errors.New("refused"), "b@h": errors.New("old news")}})
	n.Connect(h, "b@h")
	r := h.Report()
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
	require.Contains(t, r.Fills, status.Fill{Name: "outbox to b@h", Most: int64(DefaultLimits.Outbox),
		Used: fill(&r, "outbox to b@h")})
	n.Connect(h)
	r = h.Report()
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
func TestLossIsReportedForAWeek(t *testing.T) {
	began := time.Date(2026, 12, 21, 20, 5, 0, 0, time.UTC)
	c := &paxos.Config{Cluster: paxos.ClusterID(began.Unix())<<32 | 5, Epoch: 1}
	require.Empty(t, loss(c, began), "it is the first cluster")
	c.Former = 7
	require.Contains(t, loss(c, began.Add(6*24*time.Hour)), "2026-12-21 20:05 UTC: every member lost its memory")
	require.Empty(t, loss(c, began.Add(8*24*time.Hour)))
}

// A node waits for the others to be tried for a while, also if its clock was far ahead when it
// started.
func TestWaitForTheOthersEndsWhateverTheClockDoes(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.opts.Told = make(chan struct{})
	life := paxos.NodeID{Name: h.name, Incarnation: uint64(time.Now().AddDate(1, 0, 0).UnixMilli()) << 16}
	h.id.Store(&identity{life, life})
	require.True(t, h.lookApart().Untried)
	h.begun.Add(-paxos.DefaultTiming.StartupGrace)
	require.False(t, h.lookApart().Untried)
}

// If a prepare arrives twice, the second is refused because of the promise to the first.
// That is a slow answer, not a lost round.
func TestNacksAreOfOtherBallots(t *testing.T) {
	h, b := alone(t)
	key, err := b.Key("k")
	require.NoError(t, err)
	nack := func(asked, promised uint64) {
		ballot := func(n uint64) paxos.Ballot { return paxos.Ballot{Counter: n, Proposer: h.ProposerID()} }
		h.post([]paxos.Envelope{{From: h.Self(), To: h.ProposerID(),
			Body: paxos.Nack{Key: key, Ballot: ballot(asked), Promised: ballot(promised)}}})
	}
	nack(5, 5)
	require.Zero(t, h.Stats.Nacks.Load())
	nack(5, 6)
	require.EqualValues(t, 1, h.Stats.Nacks.Load())
}

// The only member answers an inspection itself, and nothing of one is left behind.
func TestInspect(t *testing.T) {
	h, b := alone(t)
	key, err := b.Key("k")
	require.NoError(t, err)
	members, answers, end := b.Inspect(key)
	require.Equal(t, []paxos.NodeID{h.Self()}, members)
	require.IsType(t, paxos.Answer{}, receive(t, "the answer", answers).Body)
	require.Len(t, h.inspections.waiting, 1)
	end()
	require.Empty(t, h.inspections.waiting)
}

// A member that answers an inspection more often than expected holds up nobody.
func TestInspectionAnsweredTwice(t *testing.T) {
	h, b := alone(t)
	stopClock(h)
	gathered(h, func() { h.inspections.answered(&paxos.Envelope{Body: paxos.Answer{Round: machine.Listing | 1}}) })
	done := make(chan struct{})
	go func() {
		_, _, end := b.Inspect("k")
		end()
		close(done)
	}()
	receive(t, "the end of the questions", done)
}
