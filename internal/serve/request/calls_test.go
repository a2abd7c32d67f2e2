package request

import (
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

var (
	calledRev = paxos.Rev{Counter: 7, Proposer: paxos.NodeID{Name: "a@h", Incarnation: 3}}
	calledPID = etf.Pid{Node: "a@h", ID: 1001, Creation: 1}
)

func encodedTerm(t *testing.T, v any) term.Raw {
	raw, err := term.Encode(v)
	require.NoError(t, err)
	return raw
}

// serverOf returns the name of the server that accepts a request to the bucket b.
func serverOf(r Request) string {
	switch r.(type) {
	case ToProposer:
		return bucket.ActorName("b", bucket.Proposer)
	case ToLearner:
		return bucket.ActorName("b", bucket.Learner)
	}
	return bucket.ActorName("b", bucket.Acceptor)
}

func TestCallsParseAsTheirRequests(t *testing.T) {
	rev, window := RevTerm(calledRev), paxos.Window{From: 1, To: 2}
	for _, c := range []struct {
		call Call
		want any
	}{
		{PutCall("k", 1).With(OptPID(calledPID), OptNode("a@h"), OptKey(1), OptKeyRev(2, calledRev), OptTTL(1), OptUnstarted, OptRestore), Put{}},
		{GetCall("k").With(OptStale, OptDefault(1), OptNoWait), Get{}}, {PIDCall("k"), Get{}}, {NodeCall("k"), Get{}},
		{SwapCall("k", rev, 1).With(OptMutable, OptWindow(window), OptEarlier(window), OptWhy), Swap{}},
		{DeleteCall("k", rev), Delete{}}, {ReleaseCall("k", rev), Release{}}, {TimeLeftCall("k", rev), TimeLeft{}},
		{RenewCall("k", rev, OptUntil(1)), Renew{}}, {RenewCall("k", rev, OptTTL(1)), Renew{}}, {InfoCall("k"), Info{}},
		{LockCall("k").With(OptNoTimeout, OptValue(1), OptResume), Lock{}}, {TryLockCall("k"), Lock{}},
		{UnlockCall("k", AnyRev), Unlock{}}, {RegisterCall("n", calledPID), Register{}}, {UnregisterCall("n"), Unregister{}},
		{KeysCall().With(OptPage(nil), OptLimit(1), OptPrefix("p"), OptEntries), Keys{}},
		{EmptyCall().With(OptGeneration(calledRev)), Empty{}}, {GenerationCall(), Generation{}}, {BallotClockCall(), BallotClock{}},
		{QuorumTimeCall(), QuorumTime{}},
		{BucketsCall(), Buckets{}}, {DeclareEmptiableCall(), DeclareEmptiable{}}, {RaiseTokensCall(1), RaiseTokens{}},
		{WatchCall(calledPID), Watch{}}, {UnwatchCall(calledPID, "k"), Unwatch{}}, {LostCall(calledPID, "k", rev), Lost{}},
		{ReportCall(), Report{}}, {QuorumCall(), Quorum{}}, {NodesAndSizeCall(), NodesAndClusterSize{}},
		{ClusterInfoCall(), ClusterInfo{}}, {SubscribeCall(calledPID), Subscribe{}}, {UnsubscribeCall(calledPID), Unsubscribe{}},
		{StartBucketCall("b"), StartBucket{}}, {ConnectCall("a@h"), Connect{}}, {ResizeCall(3), Resize{}}, {PlainResizeCall(3), Resize{}},
	} {
		message, err := Opened(encodedTerm(t, c.call.Term(OptTimeout(5))))
		require.NoError(t, err)
		var parsed any
		switch {
		case c.call.TakesBucket():
			parsed, err = Parse(message, false)
			require.NoError(t, err)
			require.Equal(t, serverOf(parsed.(Request)), c.call.Server("b"))
		case c.call.Server("b") == driver.ClusterName:
			parsed, err = ParseCluster(message)
		default:
			parsed, err = ParseSubscription(message)
		}
		require.NoError(t, err)
		require.IsType(t, c.want, parsed)
	}
}

// Every combination of the options that select the reply is read back, whether the reply is encoded
// or not.
func TestEntryOfInvertsReply(t *testing.T) {
	answer := bucket.Answer{Created: true, Stale: true,
		Entry: paxos.Entry{Rev: calledRev, Ties: []paxos.Tie{bucket.At(time.UnixMilli(5))}}}
	answer.Value = paxos.Value(encodedTerm(t, "v"))
	for _, c := range []struct {
		call    Call
		options []Option
	}{
		{PutCall("k", 1), []Option{OptRev, OptCreated, OptTies, OptSince}},
		{GetCall("k"), []Option{OptRev, OptMarked, OptTies, OptSince}},
		{SwapCall("k", RevTerm(calledRev), 1), []Option{OptTies, OptSince}},
	} {
		for subset := range 1 << len(c.options) {
			call := c.call
			for i, o := range c.options {
				if subset>>i&1 == 1 {
					call = call.With(o)
				}
			}
			parsed, err := Parse(call.Term(), false)
			require.NoError(t, err)
			reply := parsed.(interface {
				Reply(bucket.Answer, error) etf.Term
			}).Reply(answer, nil)
			want := Entry{Value: "v"}
			switch r := parsed.(type) {
			case Put:
				want.Created = r.Created || r.Ties
			case Get:
				want.Stale = r.Marked || r.Ties
			}
			if _, isSwap := parsed.(Swap); isSwap || subset != 0 {
				want.Rev, want.Since = calledRev, calledRev
			}
			if call.Has(OptTies) {
				want.Tied.Until = time.UnixMilli(5)
			}
			for _, message := range []etf.Term{reply, encodedTerm(t, reply)} {
				got, err := EntryOf(call.Read("s", message))
				require.NoError(t, err)
				require.Equal(t, call.Has(OptTies), got.Ties != nil)
				got.Raw, got.Ties = nil, nil
				require.Equal(t, want, got, term.Format(call.Term()))
			}
		}
	}
}

func TestChangedComesWithCurrentEntry(t *testing.T) {
	reply := tagged("error", tagged("changed", "w", RevTerm(calledRev)))
	e, err := EntryOf(SwapCall("k", RevTerm(calledRev), 1).Read("s", reply))
	require.EqualValues(t, "changed", ReasonOf(err))
	require.Equal(t, Entry{Value: "w", Rev: calledRev, Since: calledRev}, e)
}

func TestShortReplyIsAnError(t *testing.T) {
	for _, reply := range []etf.Term{etf.Atom("ok"), OK("v"), etf.Atom("error"), 1} {
		_, err := EntryOf(GetCall("k").With(OptRev).Read("s", reply))
		require.ErrorContains(t, err, "unexpected reply from s")
	}
}

func TestFailureInvertsError(t *testing.T) {
	for _, r := range reasons {
		for _, reply := range []etf.Term{Error(r.err), Explained(r.err)} {
			_, err := EmptyCall().Read("s", encodedTerm(t, reply))
			f, ok := errors.AsType[*Failure](err)
			require.True(t, ok)
			require.ErrorIs(t, f.StoreError(), r.err)
			require.Equal(t, reply, f.Term())
		}
	}
	require.ErrorIs(t, failureOf(tagged("locked", []byte("a value, not a text"))).StoreError(), status.ErrLocked)
}

func TestRejectionsOfOlderNodesAreRecognized(t *testing.T) {
	for _, c := range []struct {
		failure                      Failure
		unsupported, noPaging, noTTL bool
	}{
		{Failure{Reason: "bad_request", Text: "unknown option {page,<<>>}"}, true, true, false},
		{Failure{Reason: "bad_request", Text: "unknown option {ttl_ms,1}"}, true, false, true},
		{Failure{Reason: "bad_request", Text: "renew has no option window"}, false, false, true},
		{Failure{Reason: "bad_request", Text: "unknown option ties"}, true, false, false},
		{Failure{Reason: "bad_request", Text: "expected {put, Key, Value, Opts}"}, true, false, false},
		{Failure{Reason: "bad_request", Text: "the bucket name is too long"}, false, false, false},
		{Failure{Reason: "refused", Text: "unknown option ties"}, false, false, false},
	} {
		require.Equal(t, c.unsupported, Unsupported(&c.failure), c)
		require.Equal(t, c.noPaging, LacksPaging(&c.failure), c)
		require.Equal(t, c.noTTL, LacksTTL(&c.failure), c)
	}
}
