//go:build linux

package chaos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The operations of the tables are on key k of bucket b, and succeed.

func opGet(got string, rev uint64) *operation {
	o := &operation{kind: getOp, keyID: keyID{"b", "k"}, answer: answer{outcome: found, got: got, rev: paxos.Rev{Counter: rev}}}
	if got == "" {
		o.outcome = absent
	}
	return o
}

func opPut(value, got string, rev uint64) *operation {
	o := opGet(got, rev)
	o.kind, o.value = putOp, value
	return o
}

func opRelease(rev uint64) *operation {
	return &operation{kind: releaseOp, keyID: keyID{"b", "k"}, target: paxos.Rev{Counter: rev}, answer: answer{outcome: absent}}
}

func opEmpty(bucket string) *operation {
	return &operation{kind: emptyOp, keyID: keyID{bucket: bucket}, answer: answer{outcome: absent}}
}

func (o *operation) with(result outcome) *operation {
	o.answer = answer{outcome: result}
	return o
}

func (o *operation) tied(tie tieKind) *operation {
	o.tie = tie
	return o
}

func TestHistoryCheckerDetectsViolations(t *testing.T) {
	type history = []*operation
	a := func() *operation { return opPut("a", "a", 1) }
	free := opGet("", 0)
	for _, c := range []struct {
		name, finds string // finds is "" for a good history
		history     history
	}{
		{"put, release, put, empty", "", history{a(), opGet("a", 1), opRelease(1), free, opPut("b", "b", 2), opEmpty("b"), free}},
		{"a second put returns the first value", "", history{a(), opPut("b", "a", 1), opGet("a", 1)}},
		{"a failed get", "", history{a(), opGet("", 0).with(refused), opGet("a", 1)}},
		{"a value without a put", strayValue, history{opGet("a", 1)}},

		{"an empty takes effect twice", lostEntry, history{opEmpty("b"), a(), free}},
		{"a failed empty takes effect", lostEntry, history{a(), opEmpty("b").with(refused), free}},
		{"an empty of another bucket", lostEntry, history{a(), opEmpty("c"), free}},
		{"an empty without effect", erasedEntry, history{a(), opEmpty("b"), opGet("a", 1)}},
		{"an empty without effect on a put", erasedEntry, history{a(), opEmpty("b"), opPut("b", "a", 1)}},
		{"an indeterminate empty takes effect late", "", history{opEmpty("b").with(unknown), opEmpty("b").with(refused), a(), opGet("a", 1), free}},
		{"an indeterminate empty outlives the next", lostEntry, history{opEmpty("b").with(unknown), opEmpty("b"), a(), free}},
		{"an indeterminate empty is undone", erasedEntry, history{a(), opEmpty("b").with(unknown), free, opGet("a", 1)}},

		{"a put takes effect again after a release", lateAttempt, history{a().tied(toProcess), opRelease(1), free, opGet("a", 2)}},
		{"a put takes effect again after an empty", lateAttempt, history{a(), opEmpty("b"), opGet("a", 2)}},
		{"a put that lost takes effect", lateAttempt, history{a(), opPut("b", "a", 1), opEmpty("b"), opGet("b", 2)}},
		{"a failed put takes effect", lateAttempt, history{a().with(refused), opGet("a", 1)}},
		{"a put overwrites", lostEntry, history{a(), opPut("b", "b", 2)}},
		{"a lower rev", erasedEntry, history{opPut("a", "a", 2), opEmpty("b"), opPut("b", "b", 1)}},
		{"an indeterminate put takes effect late", "", history{a().with(unknown), free, opEmpty("b"), opGet("a", 1)}},
		{"an indeterminate put is seen, and lost", lostEntry, history{a().with(unknown), opGet("a", 1), free}},
		{"an indeterminate put overwrites", lostEntry, history{opPut("b", "", 0).with(unknown), a(), opGet("b", 2)}},

		{"a release without effect", erasedEntry, history{a(), opRelease(1), opGet("a", 1)}},
		{"a released key looks held to a put", "", history{a(), opRelease(1), opPut("b", "a", 1), free}},
		{"a released key is free, and held again", erasedEntry, history{a(), opRelease(1), free, opPut("b", "a", 1)}},
		{"a release erases the next entry", lostEntry, history{a(), opRelease(1), opPut("b", "b", 2), free}},
		{"a failed release takes effect", lostEntry, history{a(), opRelease(1).with(refused), free}},
		{"an indeterminate release takes effect late", "", history{a(), opRelease(1).with(unknown), opGet("a", 1), free}},
		{"an indeterminate release erases the next entry", lostEntry, history{a(), opRelease(1).with(unknown), opPut("b", "b", 2), free}},

		{"an entry is erased with its process", "", history{a().tied(toProcess), free}},
		{"an entry is erased before its deadline", lostEntry, history{a().tied(toDeadline), free}},
	} {
		t.Run(c.name, func(t *testing.T) {
			findings := checkHistory(c.history)
			if c.finds == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], c.finds)
		})
	}
}

func TestMissingOperationKindsAreDetected(t *testing.T) {
	require.Equal(t, putOp, missingWork(nil))
	history := []*operation{opPut("a", "a", 1), opRelease(1), opGet("", 0), opEmpty("b").with(unknown), opEmpty("b").with(refused)}
	require.Equal(t, emptyOp, missingWork(history))
	require.Empty(t, missingWork(append(history, opEmpty("b"))))
}
