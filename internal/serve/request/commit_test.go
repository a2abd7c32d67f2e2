package request

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// commitKeys are keys and values that a reply or a codec could mistake for something else.
var commitKeys = []any{
	[]byte("a binary"), []byte{}, "a string", etf.Atom("none"), etf.Tuple{1, 2}, etf.List{}, etf.ListImproper{1, 2},
	term.Map{{Key: []byte("k"), Value: 1}}, []byte(strings.Repeat("long", 1000)), slices.Repeat(etf.List{1.5}, 2*maxElements),
}

// bothForms returns a message decoded and encoded.
func bothForms(t *testing.T, message any) []any { return []any{message, encodedTerm(t, message)} }

func TestCommitCallParsesAsItsSteps(t *testing.T) {
	for _, v := range commitKeys {
		write := bucket.Query{Key: v, Value: v, Text: true}
		read, tied := bucket.Query{Key: v, Text: true}, write
		tied.Tie(bucket.TieToPID(calledPID))
		tied.Tie(bucket.TieToKey(v))
		tied.Expire(bucket.After(time.Second))
		steps := []bucket.Step{
			{Kind: txn.IfHeld, Query: read, Token: 7}, {Kind: txn.IfRev, Query: read, Rev: calledRev}, {Kind: txn.IfRev, Query: read},
			{Kind: txn.Set, Query: write}, {Kind: txn.Create, Query: write}, {Kind: txn.Create, Query: tied}, {Kind: txn.Delete, Query: read},
		}
		call := CommitCall(steps).With(OptNoWait, OptWhy, OptBucket("b"))
		require.True(t, call.Changes)
		for _, message := range bothForms(t, call.Term(OptTimeout(5))) {
			parsed, err := Parse(message, true)
			require.NoError(t, err)
			got := parsed.(Commit)
			for i := range got.Steps {
				s := &got.Steps[i]
				require.Equal(t, encodedTerm(t, v), encodedTerm(t, s.Key))
				s.Key = v
				if s.Value != nil {
					require.Equal(t, encodedTerm(t, v), encodedTerm(t, s.Value))
					s.Value = v
				}
			}
			require.Equal(t, Commit{Target: Target{Bucket: "b", Timeout: 5 * time.Millisecond}, Steps: steps, Policy: driver.Return,
				Why: true, Encoding: Encoding{Raw: true}}, got)
		}
	}
	require.False(t, CommitCall([]bucket.Step{{Kind: txn.Set}}).Has(OptText))
}

func TestMalformedCommitsAreRejected(t *testing.T) {
	second := func(step etf.Term) etf.Tuple {
		return tagged("commit", etf.List{tagged("delete", "k"), step}, etf.List{})
	}
	create := func(tie etf.Term) etf.Tuple { return second(tagged("create", "k", 1, etf.List{tie})) }
	for _, c := range []struct {
		message etf.Tuple
		want    string
	}{
		{tagged("commit", etf.List{}), "expected {commit"},
		{tagged("commit", tagged("delete", "k"), etf.List{}), "a list of steps"},
		{tagged("commit", etf.ListImproper{tagged("delete", "k"), 1}, etf.List{}), "a list of steps"},
		{CommitCall(nil).Term(OptMutable).(etf.Tuple), "commit has no option mutable"},
		{CommitCall(nil).Term(OptUnstarted).(etf.Tuple), "commit has no option unstarted"},
		{second(etf.Atom("delete")), "step 2: expected {if_held"}, {second(etf.Tuple{}), "step 2: expected {if_held"},
		{second(tagged("put", "k", 1)), "step 2: expected {if_held"}, {second(tagged("set", "k")), "step 2: expected {if_held"},
		{second(tagged("create", "k", 1)), "step 2: expected {if_held"}, {second(etf.Tuple{"delete", "k"}), "step 2: expected {if_held"},
		{second(tagged("if_held", "k", rev(calledRev))), "step 2: if_held takes"}, {second(tagged("if_held", "k", -1)), "step 2: if_held takes"},
		{second(tagged("if_rev", "k", 7)), "step 2: if_rev takes"}, {second(tagged("if_rev", "k", etf.Atom("none"))), "step 2: if_rev takes"},
		{second(tagged("create", "k", 1, 1)), "step 2: expected a list"},
		{create(OptTimeout(1).Term()), "step 2: create has no option timeout"}, {create(OptBucket("b").Term()), "step 2: create has no option bucket"},
		{create(OptRev.Term()), "step 2: create has no option rev"}, {create(OptPID(1).Term()), "step 2: option pid takes"},
		{create(etf.Atom("forever")), "step 2: unknown option forever"},
		{tagged("pause_commits", "id", etf.List{}), "at most 64 bytes"}, {tagged("resume_commits", []byte("id")), "expected {resume_commits, Id, Opts}"},
		{tagged("pause_commits", make([]byte, 65), etf.List{}), "at most 64 bytes"},
		{tagged("resume_commits", make([]byte, 5000), etf.List{}), "at most 64 bytes"},
	} {
		for _, message := range bothForms(t, c.message) {
			_, err := Parse(message, true)
			require.ErrorIs(t, err, ErrBadRequest, c.want)
			require.ErrorContains(t, err, c.want)
			_, err = CommitCall(nil).Read("s", Error(err))
			require.False(t, Unsupported(err), "%s is no sign of an older node", c.want)
		}
	}
}

func TestTooManyStepsAreNotRead(t *testing.T) {
	for _, count := range []int{txn.MaxSteps + 1, maxElements + 1, 100_000} {
		for _, message := range bothForms(t, tagged("commit", slices.Repeat(etf.List{etf.Atom("malformed")}, count), etf.List{})) {
			parsed, err := Parse(message, true)
			require.NoError(t, err)
			require.ErrorIs(t, parsed.(Commit).Err, status.ErrTooLarge)
		}
	}
}

func TestFalseConditionIsReadWithItsKey(t *testing.T) {
	steps := make([]bucket.Step, len(commitKeys))
	for i, key := range commitKeys {
		steps[i].Key = key
	}
	call, served := CommitCall(steps), Commit{Steps: steps, Why: true}
	for reason, cause := range conditionErrors {
		for i, key := range commitKeys {
			reply := served.Reply(&txn.ConditionError{Step: i, Err: cause})
			for _, message := range bothForms(t, reply) {
				_, err := call.Read("s", message)
				condition, isFalse := FalseConditionOf(err)
				require.True(t, isFalse)
				require.Equal(t, FalseCondition{reason, key, i}, condition)
				require.Equal(t, reply, err.(*Failure).Term())
				require.ErrorIs(t, err.(*Failure).StoreError(), cause)
			}
		}
		require.Equal(t, tagged("error", reason), served.Reply(fmt.Errorf("%w: not of a condition", cause)), "a text would be read as a key")
	}
	_, err := call.Read("s", served.Reply(fmt.Errorf("%w: a binary", status.ErrRefused)))
	_, isFalse := FalseConditionOf(err)
	require.False(t, isFalse)
	require.ErrorContains(t, err, "a binary")
	_, err = call.Read("s", tagged("error", tagged("changed", "another key")))
	require.ErrorContains(t, err, "unexpected reply")
}

func TestOlderNodeLacksCommits(t *testing.T) {
	for _, call := range []Call{CommitCall(nil), PauseCommitsCall(nil), ResumeCommitsCall(nil)} {
		_, err := call.Read("s", Error(bad("expected {put, Key, Value, Opts}, got a term of 2000 bytes")))
		require.True(t, Unsupported(err))
		require.ErrorIs(t, err.(*Failure).StoreError(), errors.ErrUnsupported)
	}
}

func TestBackupCallsParseAsTheirRequests(t *testing.T) {
	for _, id := range [][]byte{{}, make([]byte, maxBackupIDBytes)} {
		backup := Backup{Target{Bucket: "b", Unstarted: true, Timeout: DefaultTimeout}, id, true}
		want := []Request{PauseCommits{backup}, ResumeCommits{backup}}
		for i, call := range []Call{PauseCommitsCall(id), ResumeCommitsCall(id)} {
			parsed, err := Parse(encodedTerm(t, call.Term(OptBucket("b"), OptUnstarted, OptWhy)), true)
			require.NoError(t, err)
			require.Equal(t, want[i], parsed)
		}
	}
	since, err := RevOf(PauseCommitsCall(nil).Read("s", PauseCommits{}.Reply(calledRev, nil)))
	require.NoError(t, err)
	require.Equal(t, calledRev, since)
}
