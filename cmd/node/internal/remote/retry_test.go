package remote

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// clusterOfFakes returns a Cluster that tries one fake node per reply, in order.
func clusterOfFakes(t *testing.T, replies ...etf.Term) *Cluster {
	c := &Cluster{Bucket: bucket.DefaultBucket, Timeout: time.Minute}
	c.Client, c.nodes = remotetest.Start(t, replies...)
	return c
}

// If a node stops without replying, the put is retried on another node, unless it could then take
// effect twice, or the result would hide that the first attempt may still take effect.
func TestPutFailsOverOnlyWhenSafe(t *testing.T) {
	rev := etf.Tuple{1, []byte("n"), 1}
	ok := func(value string, created bool) etf.Term { return etf.Tuple{etf.Atom("ok"), value, rev, created} }
	failed := func(reason string) etf.Term { return etf.Tuple{etf.Atom("error"), etf.Atom(reason)} }
	unsure := errIndeterminate
	for name, c := range map[string]struct {
		replies []etf.Term
		once    bool
		err     error
	}{
		"chosen then":            {[]etf.Term{nil, ok("v", true)}, false, nil},
		"chosen before":          {[]etf.Term{nil, nil, ok("v", false)}, false, nil},
		"another value":          {[]etf.Term{nil, ok("w", false)}, false, unsure},
		"refused then":           {[]etf.Term{nil, failed("busy")}, false, unsure},
		"with ties":              {[]etf.Term{nil, ok("v", true)}, true, unsure},
		"the node says so":       {[]etf.Term{failed("indeterminate"), ok("v", true)}, true, unsure},
		"fenced, with ties":      {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: ok("v", true)}}, true, nil},
		"fenced, undecidable":    {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: failed("undecidable")}}, true, unsure},
		"the next cannot fence":  {[]etf.Term{remotetest.Windowed{}, ok("v", true)}, true, unsure},
		"the first has no fence": {[]etf.Term{nil, remotetest.Windowed{Reply: ok("v", true)}}, true, unsure},
		"it had stopped already": {[]etf.Term{failed("closed"), ok("v", true)}, true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := clusterOfFakes(t, c.replies...)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			options := []request.Option{request.OptRev}
			if c.once {
				options = append(options, request.OptUntil(1))
			}
			held, err := a.Put(ctx, "k", "v", options...)
			if c.err != nil {
				require.Equal(t, c.err, err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, "v", held.Value)
		})
	}
}

func TestRetriedPutDoesNotReportItsOwnEntryAsExisting(t *testing.T) {
	t.Parallel()
	found := etf.Tuple{etf.Atom("ok"), "v", etf.Tuple{1, []byte("n"), 1}, false}
	for want, replies := range map[bool][]etf.Term{true: {found}, false: {remotetest.Windowed{}, remotetest.Windowed{Reply: found}}} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, existed, err := clusterOfFakes(t, replies...).PutOrFind(ctx, "k", "v", request.OptRev)
		cancel()
		require.NoError(t, err)
		require.Equal(t, want, existed)
	}
}

func TestUnresponsiveNodeLeavesTimeForTheNext(t *testing.T) {
	t.Parallel()
	a := clusterOfFakes(t, remotetest.Unresponsive{}, etf.Atom("ok"))
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	_, err := a.Send(ctx, request.GetCall("k"))
	require.NoError(t, err)
}

// A node can be busy for a moment, as in a deploy. That must not abort a backup.
func TestReadIsRepeatedWhileNodeIsBusy(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int64
	c := clusterOfFakes(t, func(etf.Term) etf.Term {
		if attempts.Add(1) > 2 {
			return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{[]byte("jobs"), etf.Atom("emptiable")}}}
		}
		return remotetest.Error("busy")
	})
	buckets, err := c.Buckets(t.Context())
	require.NoError(t, err)
	require.Equal(t, "emptiable", buckets["jobs"].Kind)
	require.EqualValues(t, 3, attempts.Load())
}

// The test is not parallel: under the race detector, its value stalls the process for seconds.
func TestOversizedPutIsRefusedBeforeItIsSent(t *testing.T) {
	a := clusterOfFakes(t, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	huge := make([]byte, 129<<20)
	_, err := a.Put(ctx, "k", huge)
	require.Equal(t, request.Failed("too_large"), err)
}

// An empty whose node does not reply is repeated only if it names the generation, so that the
// abandoned attempt cannot erase later keys.
func TestEmptyIsRetriedOnlyForOneGeneration(t *testing.T) {
	rev := etf.Tuple{1, []byte("n"), 1}
	// node replies to an empty with done, and to any other request with generation.
	node := func(generation, done etf.Term) etf.Term {
		return func(message etf.Term) etf.Term {
			r, err := request.Parse(message, false)
			empty, isEmpty := r.(request.Empty)
			switch {
			case err != nil || !isEmpty:
				return generation
			case empty.Generation.IsZero() == (generation.(etf.Tuple)[0] == etf.Atom("ok")):
				t.Errorf("unexpected request %v", message)
			}
			return done
		}
	}
	current := etf.Tuple{etf.Atom("ok"), rev}
	unknown := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected")}}
	for name, c := range map[string]struct {
		generation etf.Term
		err        error
	}{"current nodes": {current, nil}, "nodes of release 0.2": {unknown, errIndeterminate}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := clusterOfFakes(t, node(c.generation, nil), node(c.generation, etf.Atom("ok")))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.Equal(t, c.err, a.Empty(ctx))
		})
	}
}

func TestResizeSkipsNodesWithoutQuorum(t *testing.T) {
	t.Parallel()
	stalled := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("no_quorum"), []byte("the disk does not respond")}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, clusterOfFakes(t, stalled, stalled, etf.Atom("ok")).Resize(ctx, 5))
	err := clusterOfFakes(t, stalled, stalled).Resize(ctx, 5)
	require.Equal(t, &request.Failure{Reason: "no_quorum", Text: "the disk does not respond"}, err)
}

// While one node stops, the others may lack a quorum for a moment.
func TestRequestWaitsForQuorumDespiteStoppingNode(t *testing.T) {
	t.Parallel()
	c := clusterOfFakes(t, etf.Tuple{etf.Atom("error"), etf.Atom("closed")}, withoutQuorumFor(2*RestartGrace))
	_, err := c.Request(t.Context(), request.QuorumCall())
	require.NoError(t, err)
}

// withoutQuorumFor returns a fake node that has a quorum some time after its first request.
func withoutQuorumFor(d time.Duration) func(etf.Term) etf.Term {
	first := sync.OnceValue(time.Now)
	return func(etf.Term) etf.Term {
		if began := first(); time.Since(began) < d {
			return etf.Tuple{etf.Atom("error"), etf.Atom("no_quorum")}
		}
		return true
	}
}

func TestUnknownReplyToChangeIsIndeterminate(t *testing.T) {
	t.Parallel()
	rev := etf.Tuple{1, []byte("n"), 1}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for reason, want := range map[any]etf.Atom{etf.Atom("novel"): "indeterminate", 7: "indeterminate", etf.Atom("busy"): "busy"} {
		c := clusterOfFakes(t, remotetest.Windowed{Reply: etf.Tuple{etf.Atom("error"), reason}})
		errs := map[string]error{"set": c.Set(ctx, "k", 1), "commit": c.Commit(ctx, nil), "resize": c.Resize(ctx, 3)}
		_, errs["put"] = c.Put(ctx, "k", 1)
		_, errs["swap"] = c.Swap(ctx, "k", rev, 1)
		_, errs["delete"] = c.Delete(ctx, "k", rev)
		_, errs["renew"] = c.Renew(ctx, "k", rev, request.OptUntil(1))
		for change, err := range errs {
			require.Equal(t, want, request.ReasonOf(err), "%s with %v", change, reason)
		}
	}
}

func TestReplyGraceAcceptsLateReply(t *testing.T) {
	t.Parallel()
	expired := make(chan struct{})
	c := clusterOfFakes(t, func(etf.Term) etf.Term {
		<-expired
		return etf.Atom("ok")
	})
	c.ReplyGrace = time.Minute
	require.NoError(t, c.Connect(t.Context(), c.Nodes()[0]))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	context.AfterFunc(ctx, func() { close(expired) })
	require.NoError(t, c.Resize(ctx, 3))
}
