package remote

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestLeaseOutlastsGrowthFromOne(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	withoutQuorum := func(r status.Report) *status.Report {
		r.Quorum = false
		return &r
	}
	alone, grown, replaced := viewOf(1, 1, "a"), viewOf(2, 3, "a b c"), viewOf(3, 3, "a b d")
	l := lease{view: alone, pinged: map[string]time.Time{}}
	for _, step := range []struct {
		what string
		pong pong
		from int64
	}{
		{"the sole member", pong{node: "a", quorum: true, pinged: at(10)}, 10},
		{"a reply without a quorum", pong{node: "a", pinged: at(11), report: withoutQuorum(alone)}, 10},
		{"the last reply from before the growth stays valid", pong{node: "a", pinged: at(12), report: withoutQuorum(grown)}, 10},
		{"a new member in the old epoch", pong{node: "b", pinged: at(13), report: withoutQuorum(alone)}, 10},
		{"a new member that merges", pong{node: "b", pinged: at(14), report: withoutQuorum(grown)}, 12},
		{"a later epoch", pong{node: "a", quorum: true, pinged: at(15), report: &replaced}, 14},
		{"it needs a quorum again", pong{node: "b", pinged: at(16), report: withoutQuorum(replaced)}, 14},
	} {
		l.record(step.pong)
		require.Equal(t, at(step.from).Add(leaseTime), l.expiry(), step.what)
	}
}

func TestLeaseTrustsSpareOnlyWithCompletedGrowth(t *testing.T) {
	merging, foreign := viewOf(2, 3, "a b c"), viewOf(2, 3, "a b c")
	merging.Quorum, foreign.Cluster = false, "other"
	for name, c := range map[string]struct {
		report status.Report
		size   int
	}{
		"a completed growth":                  {viewOf(2, 3, "a b c"), 3},
		"the first member may still be alone": {merging, 1},
		"another cluster":                     {foreign, 1},
	} {
		l := lease{view: viewOf(1, 1, "a"), pinged: map[string]time.Time{}}
		l.record(pong{node: "b", quorum: true, report: &c.report})
		require.Equal(t, c.size, l.view.Size, name)
	}
}

// The first member may stop between the growth and the next ping.
func TestGuardOfClusterOfOneRequestsReportsFromSpares(t *testing.T) {
	t.Parallel()
	grown := viewOf(2, 3, "a b c")
	grown.Node = "b"
	c := clusterOfFakes(t, func(message etf.Term) etf.Term {
		if message == etf.Atom("report") {
			return grown
		}
		return true
	})
	g := &Guard{lock: c.NewLock("k", nil), pongs: make(chan pong)}
	g.view.Store(new(viewOf(1, 1, "a")))
	ctx, cancel := context.WithCancel(t.Context())
	defer g.probes.Wait()
	defer cancel()
	g.probes.Go(func() { g.probe(ctx, c.Nodes()[0]) })

	p := expect.Receive(t, "the reply of the spare", g.pongs)
	require.NotNil(t, p.report)
	require.Equal(t, grown.Seats, p.report.Seats)
}

// mergingAt returns the report of a member without a quorum that is connected to all members.
func mergingAt(node string, r status.Report) *status.Report {
	r.Node, r.Quorum, r.Peers = node, false, nil
	for _, s := range r.Seats {
		r.Peers = append(r.Peers, status.Peer{Node: s.Node, Connected: s.Node != node})
	}
	return &r
}

func TestLeaseOutlastsResizeThatPauses(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	five, four, recovered := viewOf(1, 5, "a b c d e"), viewOf(2, 4, "a b c d"), viewOf(3, 4, "a b c d")
	isolated := mergingAt("b", four)
	isolated.Peers = nil
	l := lease{view: five, pinged: map[string]time.Time{"a": at(0), "b": at(0), "c": at(0)}}
	for i, step := range []struct {
		what   string
		report *status.Report
		from   int64
	}{
		{"the first member of the new epoch", mergingAt("a", four), 0},
		{"the second member", mergingAt("b", four), 0},
		{"the other three can still erase the key", mergingAt("a", four), 0},
		{"a former quorum has adopted the epoch", mergingAt("c", four), 0},
		{"two members confirm", mergingAt("a", four), 4},
		{"an isolated member", isolated, 4},
		{"a member in the former epoch", mergingAt("d", five), 4},
		{"an epoch that is no resize", mergingAt("d", recovered), 4},
		{"the merge continues", mergingAt("b", four), 5},
	} {
		l.record(pong{node: step.report.Node, pinged: at(int64(i + 1)), report: step.report})
		require.Equal(t, at(step.from).Add(leaseTime), l.expiry(), step.what)
	}
}

// The members have a quorum as soon as they adopt the shrink.
func TestLeaseKeepsTheLargerSizeUntilAFormerQuorumHasShrunk(t *testing.T) {
	l := lease{view: viewOf(1, 5, "a b c d e"), pinged: map[string]time.Time{}}
	for _, member := range []string{"a", "b", "c"} {
		require.Equal(t, 3, l.needed())
		r := mergingAt(member, viewOf(2, 4, "a b c d"))
		r.Quorum, r.ToMerge = true, 1024
		l.record(pong{node: member, quorum: true, report: r})
	}
	require.Equal(t, 2, l.needed())
}
