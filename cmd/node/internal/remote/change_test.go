package remote

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// After an attempt without a reply, changed and not_found are reported only if a node has fenced
// that attempt.
func TestRetriedSwapIsDefiniteOnlyWhenFenced(t *testing.T) {
	parts.Long(t)
	rev := etf.Tuple{1, []byte("n"), 1}
	changed := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("changed"), "w", rev, rev}}
	failed := func(reason etf.Atom) etf.Term {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{reason, []byte("the text")}}
	}
	for name, c := range map[string]struct {
		replies []etf.Term
		reason  etf.Atom
	}{
		"changed at once":        {[]etf.Term{changed}, "changed"},
		"after no quorum":        {[]etf.Term{failed("no_quorum"), changed}, "changed"},
		"fenced, changed":        {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: changed}}, "changed"},
		"fenced, not found":      {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: failed("not_found")}}, "not_found"},
		"fenced, undecidable":    {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: failed("undecidable")}}, "indeterminate"},
		"fenced, refused":        {[]etf.Term{remotetest.Windowed{}, remotetest.Windowed{Reply: failed("refused")}}, "indeterminate"},
		"the first has no fence": {[]etf.Term{nil, remotetest.Windowed{Reply: changed}}, "indeterminate"},
		"the next cannot fence":  {[]etf.Term{remotetest.Windowed{}, changed}, "indeterminate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := clusterOfFakes(t, c.replies...)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := a.Swap(ctx, "k", rev, "v")
			require.Equal(t, c.reason, request.ReasonOf(err), err)
		})
	}
}

// A commit cannot be repeated, so it is not sent to a node that is about to exit.
func TestCommitAvoidsStoppingNode(t *testing.T) {
	t.Parallel()
	a := clusterOfFakes(t, remotetest.Stopping{}, etf.Atom("ok"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, a.Commit(ctx, nil))
}

// resizingNode returns a fake node that loses its quorum briefly while a change is in flight, as
// during a resize. It cancels the change unless that may wait for a quorum.
func resizingNode(message etf.Term) etf.Term {
	if strings.Contains(term.Format(message), "{no_quorum,return}") {
		return etf.Tuple{etf.Atom("error"), etf.Atom("indeterminate")}
	}
	return etf.Atom("ok")
}

// A commit and a set cannot be repeated, so they go to a node with a quorum, and wait there.
func TestUnfencedChangeOutlastsBriefLossOfQuorum(t *testing.T) {
	t.Parallel()
	c := clusterOfFakes(t, remotetest.Minority{}, resizingNode)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	require.NoError(t, c.Commit(ctx, nil))
	require.NoError(t, c.Set(ctx, "k", 1))

	c.FailFast = true
	require.Equal(t, errIndeterminate, c.Commit(ctx, nil), "--no-quorum return does not wait")
}

func TestDeleteWithoutRevSurvivesFailureOfItsNode(t *testing.T) {
	t.Parallel()
	stopsOnChange := func(message etf.Term) etf.Term {
		if message == etf.Atom("quorum") {
			return true
		}
		if message.(etf.Tuple)[0] == etf.Atom("get") {
			return etf.Tuple{etf.Atom("ok"), "v", remotetest.AnyRev, false}
		}
		return nil
	}
	c := clusterOfFakes(t, remotetest.Windowed{Reply: stopsOnChange}, remotetest.Windowed{Reply: etf.Atom("ok")})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := c.Delete(ctx, "k", nil)
	require.NoError(t, err)
}
