package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A node that is killed at any moment finds all that was written: in the tree, in the journal
// in use, and in the one that was being folded.
func TestStateSurvivesKillAtAnyMoment(t *testing.T) {
	t.Run("first seeds", func(t *testing.T) { killAtAnyMoment(t, 0, 3) })
	t.Run("further seeds", func(t *testing.T) {
		parts.Long(t)
		killAtAnyMoment(t, 3, 17)
	})
}

func killAtAnyMoment(t *testing.T, firstSeed, seeds int) {
	turns, whole := 0, 0
	for seed := firstSeed; seed < firstSeed+seeds; seed++ {
		r := rand.New(rand.NewPCG(uint64(seed), 5))
		dir, other, model := memoryDir(t), memoryDir(t), newModel()
		check := func(f files, when string) {
			t.Helper()
			got, err := f.content(t, other)
			require.NoError(t, err, "seed %d, %s", seed, when)
			require.Equal(t, state(model), got, "seed %d, %s", seed, when)
		}
		s := openSmall(t, dir, 1, 6+r.IntN(20))
		for range 40 {
			d := s.(*disk)
			require.NoError(t, d.awaitCheckpoint())
			before, current := filesIn(t, dir), d.current
			ws := drawWrites(r)
			appendBoth(t, s, model, ws)
			check(filesIn(t, dir), "at some moment of the folding")
			require.NoError(t, d.awaitCheckpoint())
			after := filesIn(t, dir)
			check(after, "after the folding")
			if len(d.pending) > 0 {
				check(files{before.tree, after.journals}, "before the folding")
			} else if len(ws) > 0 {
				whole++
			}
			if d.current != current {
				turns++
			}
			if r.IntN(10) == 0 {
				if r.IntN(2) == 0 {
					require.NoError(t, s.Close())
				} else { // killed: the rest of this process works on files that are gone
					dir = memoryDir(t)
					after.put(t, dir)
				}
				s = openSmall(t, dir, 1, 0)
				require.Equal(t, state(model), state(replica(t, s)))
			}
		}
	}
	t.Logf("%d turns, %d transactions of their own", turns, whole)
	require.Greater(t, turns, 5*seeds)
	require.Greater(t, whole, seeds)
}

// While a journal is being folded, Append goes on in the other one. When that is full too, it
// waits, because the tree does not have yet what it would write over.
func TestAppendWaitsForCheckpoint(t *testing.T) {
	const sectors = 8
	dir, other := memoryDir(t), memoryDir(t)
	s := openSmall(t, dir, 1, sectors)
	hold, err := s.(*disk).db.Begin(true) // the folding has to wait for this transaction
	require.NoError(t, err)
	var last sync.WaitGroup
	defer last.Wait()
	defer hold.Rollback()
	for i := range uint64(2 * sectors) {
		require.NoError(t, s.Append([]paxos.Write{record("k", 1+i, 10)}))
	}
	appended := make(chan error, 1)
	last.Go(func() { appended <- s.Append([]paxos.Write{record("k", 100, 10)}) })
	for range 20 {
		got, err := filesIn(t, dir).content(t, other)
		require.NoError(t, err)
		require.EqualValues(t, 2*sectors, got[len(got)-1].Record.Promised.Counter)
	}
	require.Empty(t, appended)
	require.NoError(t, hold.Rollback())
	require.NoError(t, <-appended)
	got, err := filesIn(t, dir).content(t, other)
	require.NoError(t, err)
	require.EqualValues(t, 100, got[len(got)-1].Record.Promised.Counter)
}

func TestRunningCheckpointIsReported(t *testing.T) {
	const sectors = 8
	s := openSmall(t, memoryDir(t), 1, sectors).(*disk)
	hold, err := s.db.Begin(true) // the checkpoint waits for this transaction
	require.NoError(t, err)
	defer hold.Rollback()
	for i := range uint64(sectors + 1) {
		require.Nil(t, s.RunningCheckpoint())
		require.NoError(t, s.Append([]paxos.Write{record("k", 1+i, 10)}))
	}
	ended := Checkpointer(s).RunningCheckpoint()
	require.NotNil(t, ended)
	require.NoError(t, hold.Rollback())
	<-ended
	require.Nil(t, s.RunningCheckpoint())
}

// A power cut during a commit leaves any of its sectors on the disk. The commit is there if all
// are, and otherwise it never was. The next one is written over what is left, and another
// power cut may leave sectors of both.
func TestCommitIsAtomicOnPowerFailure(t *testing.T) {
	const all = 1<<4 - 1 // four sectors
	dir := memoryDir(t)
	s := openSmall(t, dir, 1, 8)
	appendBoth(t, s, newModel(), []paxos.Write{record("a", 1, 10)})
	require.NoError(t, s.Close())
	s = openSmall(t, dir, 1, 0)
	empty, other := filesIn(t, dir), memoryDir(t)
	write := func(s Store, f files, ws ...paxos.Write) []byte {
		require.NoError(t, s.Append(ws))
		now := filesIn(t, filepath.Dir(s.(*disk).path)).journals[0]
		for i := range 5 {
			same := slices.Equal(now[i*sectorSize:][:sectorSize], f.journals[0][i*sectorSize:][:sectorSize])
			require.Equal(t, i == 4, same, "sector %d", i)
		}
		return now
	}
	first := write(s, empty, record("b", 1, 1700))
	for left := range all + 1 {
		cut := files{empty.tree, [2][]byte{mix(empty.journals[0], first, left), empty.journals[1]}}
		again, model := memoryDir(t), newModel()
		model.Load(record("a", 1, 10))
		if left == all {
			model.Load(record("b", 1, 1700))
		}
		cut.put(t, again)
		s := openSmall(t, again, 1, 0)
		require.Equal(t, state(model), state(replica(t, s)), "%04b", left)
		cut = filesIn(t, again)
		second := write(s, cut, record("c", 1, 1700))
		for left2 := range all + 1 {
			if left2 == all {
				model.Load(record("c", 1, 1700))
			}
			got, err := files{cut.tree, [2][]byte{mix(cut.journals[0], second, left2), cut.journals[1]}}.content(t, other)
			require.NoError(t, err, "%04b, %04b", left, left2)
			require.Equal(t, state(model), got, "%04b, %04b", left, left2)
		}
	}
}

const (
	fullSectors = 8
	fullMore    = 3
)

// full returns the files of a node that was killed before the folding of its first journal had
// ended, and fullMore commits were in the second one. Each commit takes one sector. Both journals
// had been in use before. all are the files since the last folding, after each commit.
func full(t *testing.T) (last files, all []files) {
	t.Helper()
	dir := memoryDir(t)
	s := openSmall(t, dir, 1, fullSectors)
	for i := range uint64(3*fullSectors + fullMore) {
		require.NoError(t, s.Append([]paxos.Write{record("k", 1+i, 10)}))
		switch {
		case i == 2*fullSectors:
			require.NoError(t, s.(*disk).awaitCheckpoint())
			last = filesIn(t, dir)
		case i > 2*fullSectors:
			last.journals = filesIn(t, dir).journals
		default:
			continue
		}
		all = append(all, last)
	}
	require.NoError(t, s.Close())
	return last, all
}

// Journals that do not hold what was written to them are refused.
func TestCorruptJournalsAreDetected(t *testing.T) {
	last, all := full(t)
	dir, r := memoryDir(t), rand.New(rand.NewPCG(3, 3))
	want, err := last.content(t, dir)
	require.NoError(t, err)
	require.EqualValues(t, 3*fullSectors+fullMore, want[len(want)-1].Record.Promised.Counter)
	refused := func(why string, i int, b []byte) {
		t.Helper()
		damaged := last
		damaged.journals[i] = b
		_, err := damaged.content(t, dir)
		require.ErrorIs(t, err, ErrDamaged, why)
		require.ErrorContains(t, err, FileName, why)
	}
	other, _ := full(t)
	for i, b := range last.journals {
		for n := range len(b) {
			if n%sectorSize < 20 || n%101 == 0 {
				refused("truncated", i, b[:n])
				turned := slices.Clone(b)
				turned[n] ^= 1 << r.IntN(8)
				refused("a turned bit", i, turned)
			}
		}
		refused("missing", i, nil)
		refused("too long", i, append(slices.Clone(b), make([]byte, sectorSize)...))
		refused("swapped", i, last.journals[1-i])
		refused("of another node", i, other.journals[i])
		for n := range []int{fullSectors, fullMore - 1}[i] { // nothing shows that there was a last commit
			lost := slices.Clone(b)
			clear(lost[n*sectorSize:][:sectorSize])
			refused("a lost write", i, lost)
		}
	}
	for _, earlier := range all[:fullSectors-1] {
		refused("of an earlier moment", 0, earlier.journals[0])
	}
}

// A tree of an earlier moment is refused if its journals were written again since.
func TestStaleTreeIsDetected(t *testing.T) {
	dir := memoryDir(t)
	s := openSmall(t, dir, 1, 8)
	old := filesIn(t, dir).tree
	require.NoError(t, s.Append([]paxos.Write{record("k", 1, 10)}))
	require.NoError(t, s.Append([]paxos.Write{record("k", 2, 8*sectorSize)}), "into the tree")
	require.NoError(t, s.Append([]paxos.Write{record("l", 1, 10)}))
	_, err := files{old, filesIn(t, dir).journals}.content(t, memoryDir(t))
	require.ErrorIs(t, err, ErrDamaged)
}

// If the folding fails, so does a later Append. What was written before is still there.
func TestFailedCheckpointStopsStore(t *testing.T) {
	dir, model := t.TempDir(), newModel()
	s := openSmall(t, dir, 1, 8)
	require.NoError(t, s.(*disk).db.Close())
	var err error
	for i := uint64(1); err == nil; i++ {
		require.Less(t, i, uint64(20), "the second journal is full")
		ws := []paxos.Write{record("k", i, 10)}
		if err = s.Append(ws); err == nil {
			model.Load(ws[0])
		}
	}
	require.ErrorIs(t, err, bolterrors.ErrDatabaseNotOpen)
	require.ErrorContains(t, err, filepath.Join(dir, FileName))
	require.ErrorIs(t, s.Append(nil), ErrFailed)
	require.NoError(t, s.Close())
	require.Equal(t, state(model), state(replica(t, open(t, dir, 1))))
}

// A file of the first format has no journals. It gets them when it is opened, and a crash at
// any step of that leaves one that opens.
func TestUpgrade(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 9))
	dir, model := t.TempDir(), newModel()
	require.NoError(t, create(dir, nodeA, 100))
	s := newDisk(dir)
	require.NoError(t, s.read())
	require.NoError(t, s.openForWriting(nil))
	for range 20 {
		ws := drawWrites(r)
		if lastDemotion(ws) >= 0 {
			require.NoError(t, s.demoteStoredVotes())
		}
		require.NoError(t, s.update(0, func(t *transaction) error { return t.write(ws) }))
		for _, w := range ws {
			model.Load(w)
		}
	}
	require.Zero(t, s.journalID)
	require.NoError(t, s.Close())
	old, err := os.ReadFile(s.path)
	require.NoError(t, err)
	other, _ := full(t)
	for _, left := range [][2][]byte{{}, {{}, nil}, {make([]byte, 512), nil}, {make([]byte, 1<<20), {}}, other.journals} {
		files{old, left}.put(t, dir)
		s := open(t, dir, 1)
		require.NotZero(t, s.(*disk).journalID)
		require.EqualValues(t, 100, s.Self().Incarnation)
		require.Equal(t, state(model), state(replica(t, s)))
		require.NoError(t, s.Append([]paxos.Write{record("after", 1, 10)}))
		require.NoError(t, s.Close())
		got, err := filesIn(t, dir).content(t, dir)
		require.NoError(t, err)
		require.Len(t, got, len(state(model))+1)
	}
}
