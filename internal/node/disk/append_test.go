package disk

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func provisionalVote(key string, counter uint64, ties ...paxos.Tie) paxos.Write {
	e := record(key, counter, 10).Record.Held.Entry
	e.Ties = ties
	return paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: paxos.Key(key), Provisional: &paxos.ProvisionalVote{Entry: e, Need: 2}}}
}

// After a failed write nothing more is written, because the content of the files is unknown.
func TestFailedWriteStopsStore(t *testing.T) {
	for how, operation := range operations {
		for _, op := range []vfstest.Op{vfstest.OpWrite, vfstest.OpSync} {
			fsys, first := vfstest.New(vfstest.Options{}), []paxos.Write{record("first", 1, 10)}
			s, _ := mustStart(t, fsys)
			require.NoError(t, s.Append(first))
			fsys.FailAt(1, op, syscall.EIO)
			require.ErrorIs(t, operation(s), syscall.EIO, "%s, %s", how, op)

			calls := fsys.Counters().Ops
			_, reclaimErr := s.Reclaim()
			for _, err := range []error{s.Append(first), s.Probe(), reclaimErr} {
				require.ErrorIs(t, err, ErrFailed)
				require.ErrorIs(t, err, syscall.EIO)
			}
			require.ErrorIs(t, s.Close(), syscall.EIO)
			require.Equal(t, calls, fsys.Counters().Ops)
			fsys.Evict()
			_, content := mustStart(t, fsys)
			require.Contains(t, content, first[0])
		}
	}
}

func TestProbeSyncsAndChangesNothing(t *testing.T) {
	fsys := vfstest.New(vfstest.Options{})
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Append([]paxos.Write{record("key", 1, 10)}))
	path := segmentsIn(t, fsys, simulatedDir)[0]
	content, before := fsys.ReadFile(path), fsys.Counters()
	require.NoError(t, s.Probe())
	require.Equal(t, content, fsys.ReadFile(path))
	require.Equal(t, before.Syncs+1, fsys.Counters().Syncs)
	require.Greater(t, fsys.Counters().BytesWritten, before.BytesWritten)
}

// faultyRun starts a store that is mostly deleted, and appends batches that rotate and clean its
// segments. The second one is a re-bootstrap.
type faultyRun struct {
	initial *vfstest.FS
	// batches begins with the initial content, and acknowledged counts that too.
	batches      [][]paxos.Write
	acknowledged int
	isStarted    bool
}

func newFaultyRun(t *testing.T) *faultyRun {
	fsys, all := vfstest.New(vfstest.Options{}), votes(40, 4000)
	s, _ := mustStart(t, fsys)
	for batch := range slices.Chunk(all, 4) {
		require.NoError(t, s.Append(batch))
	}
	require.NoError(t, s.Append(drops(all, 2)))
	require.NoError(t, s.Close())
	member := paxos.Write{Kind: paxos.WriteMember, Member: &paxos.MemberState{Config: &paxos.Config{Cluster: 7}}}
	return &faultyRun{initial: fsys, batches: [][]paxos.Write{
		slices.Concat(all, drops(all, 2)),
		drops(all[1:], 4),
		{{Kind: paxos.WriteDemoteVotes}, member},
		{record("long", 1, 40_000), provisionalVote("long", 2)},
		{{Kind: paxos.WriteWipe}, record("last", 1, 10)},
	}}
}

func (r *faultyRun) run(fsys *vfstest.FS) error {
	r.acknowledged, r.isStarted = 1, false
	s, _, err := tryStart(fsys, nodeA, 1)
	if err != nil {
		return err
	}
	defer s.Close()
	r.isStarted = true
	s.SetSpaceWaiter(func(err error, attempt func() error) error {
		for errors.Is(err, ErrNoSpace) {
			err = attempt()
		}
		return err
	})
	for ; r.acknowledged < len(r.batches); r.acknowledged++ {
		if err := s.Append(r.batches[r.acknowledged]); err != nil {
			return err
		}
	}
	return nil
}

// check requires the state after the acknowledged batches, or after one more.
func (r *faultyRun) check(t *testing.T, fsys *vfstest.FS) {
	_, content := mustStart(t, fsys)
	next := min(r.acknowledged+1, len(r.batches))
	require.Contains(t, [][]paxos.Write{stateAfter(r.batches[:r.acknowledged]...), stateAfter(r.batches[:next]...)}, content)
}

func TestStateSurvivesCrashAtEveryCall(t *testing.T) {
	parts.Repetition(t)
	t.Parallel()
	r := newFaultyRun(t)
	crashEverywhere(t, r.initial, r.run, func(fsys *vfstest.FS) { r.check(t, fsys) })
}

// Three consecutive calls fail, so the first repetition does too.
func TestStartedStoreSurvivesLackOfSpaceInEveryCall(t *testing.T) {
	t.Parallel()
	r := newFaultyRun(t)
	for _, ops := range []vfstest.Op{vfstest.OpWrite, vfstest.OpSync, vfstest.OpChange} {
		for n := 1; ; n++ {
			fsys := r.initial.Clone(uint64(n))
			for i := range 3 {
				fsys.FailAt(n+i, ops, []error{syscall.ENOSPC, syscall.EDQUOT}[n%2])
			}
			if err := r.run(fsys); r.isStarted {
				require.NoError(t, err, "%s %d", ops, n)
			} else {
				require.ErrorIs(t, err, ErrNoSpace, "%s %d", ops, n)
			}
			if fsys.CancelFaults() == 3 {
				require.Greater(t, n, 10)
				break
			}
			fsys.PowerCut()
			r.check(t, fsys)
		}
	}
}

func TestLineagesAndProvisionalVotesAreStored(t *testing.T) {
	dir, swapped := memoryDir(t), record("k", 2, 10)
	e, first := swapped.Record.Held.Entry, record("k", 1, 10).Record.Held.Ballot
	e.Prev, e.Ties, e.Lineage = first, []paxos.Tie{paxos.Mutable}, &paxos.Lineage{Since: first, Ancestors: []paxos.Rev{first}}
	long := provisionalVote(strings.Repeat("k", 5000), 3)
	long.Record.Provisional.Entry.Value = paxos.Value(strings.Repeat("v", 5000))
	all := []paxos.Write{swapped, provisionalVote("k", 3), long}
	s := open(t, dir, 1)
	require.NoError(t, s.Append(all))
	require.NoError(t, s.Close())

	s = open(t, dir, 1)
	require.ElementsMatch(t, all, loaded(t, s))
	removal := paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: "k"}}
	require.NoError(t, s.Append([]paxos.Write{record("k", 3, 10), removal}))
	require.NoError(t, s.Close())
	require.ElementsMatch(t, []paxos.Write{record("k", 3, 10), long}, loaded(t, open(t, dir, 1)))
}

func TestFirstIntentIsRemembered(t *testing.T) {
	vote, provisional := record("k", 2, 10), provisionalVote("k", 2)
	vote.Record.Held.Entry.Value = paxos.Value([]byte{paxos.IntentTag})
	provisional.Record.Provisional.Entry.Value = paxos.Value([]byte{paxos.IntentTag})
	for _, intent := range []paxos.Write{vote, provisional} {
		dir := memoryDir(t)
		s := open(t, dir, 1)
		require.NoError(t, s.Append([]paxos.Write{record("k", 1, 10)}))
		require.False(t, s.HadIntents())
		require.NoError(t, s.Append([]paxos.Write{provisionalVote("other", 1), intent}))
		require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteWipe}}))
		require.NoError(t, s.Close())
		require.True(t, open(t, dir, 1).HadIntents())
	}
}

// Neither may rewrite the values, for which a full disk has no room.
func TestDemotionAndPromisesWriteLittle(t *testing.T) {
	fsys, all := largeDirectory(t)
	s, _ := mustStart(t, fsys)
	changes := []paxos.Write{{Kind: paxos.WriteDemoteVotes}}
	for _, w := range drops(all, 2) {
		w.Kind, w.Record.Promised = paxos.WritePromise, record("", 5, 0).Record.Promised
		changes = append(changes, w)
	}
	before := fsys.Counters().BytesWritten
	require.NoError(t, s.Append(changes))
	require.Less(t, fsys.Counters().BytesWritten-before, s.Space().Used/10)
	require.Equal(t, stateAfter(all, changes), state(replica(t, s)))
}
