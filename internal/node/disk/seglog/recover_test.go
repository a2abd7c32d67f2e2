package seglog

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A random schedule rarely has two faults in the right places. This test interrupts each call of a
// short history, starts the log, and cuts the power at each call of the start and of the next
// batch.
func TestPowerCutAfterEachInterruptedCall(t *testing.T) {
	parts.Repetition(t)
	for name, c := range map[string]struct {
		err error
		end func(*vfstest.FS)
	}{
		"power cut": {vfstest.ErrCrashed, (*vfstest.FS).PowerCut},
		"kill":      {vfstest.ErrCrashed, (*vfstest.FS).Kill},
		"error":     {syscall.EIO, (*vfstest.FS).Kill},
		"no space":  {syscall.ENOSPC, (*vfstest.FS).PowerCut},
	} {
		t.Run(name, func(t *testing.T) {
			if c.err != vfstest.ErrCrashed {
				parts.Long(t)
			}
			seen := map[string]int{}
			for call := 1; ; call++ {
				s := newScript(t, uint64(call), seen)
				s.fs.FailAt(call, vfstest.OpChange, c.err)
				s.runScript()
				if s.fs.CancelFaults() > 0 {
					break
				}
				c.end(s.fs)
				s.recoverUnderPowerCuts()
			}
			require.Positive(t, seen["a segment is recycled"])
			require.Positive(t, seen["a start finds a torn commit"])
			require.Positive(t, seen["a start finds an empty tail"])
		})
	}
}

// A batch waits for room while the cleaner waits to repeat a write. If only the inner wait ends,
// the batch must not be written over the remains of that write.
func TestNothingIsWrittenOverFailedCommit(t *testing.T) {
	b := newBench(t, vfstest.Options{Size: miB}, Options{SegmentBytes: 32 * kiB})
	b.fillReserve(shape{value: 4 * kiB, batch: 1})
	b.commit(deletion(0), deletion(1))
	b.cleaner.debt = -miB // only the lack of room makes it run

	b.fs.Intercept(func(op vfstest.Op, path string) error {
		isMoving := b.cleaner.scanner != nil && b.tailRoom() > 8*kiB // not sealing
		if op == vfstest.OpSync && path == b.tail().path && isMoving {
			return syscall.ENOSPC
		}
		return nil
	})
	waits := 0
	b.AwaitSpace = func(cause error, attempt func() error) error {
		waits++
		if waits == 1 {
			return cause
		}
		b.fs.Intercept(nil)
		b.fs.Resize(2 * miB)
		return attempt()
	}
	require.ErrorIs(t, b.tryCommit(deletion(2)), syscall.ENOSPC)
	require.Equal(t, 2, waits)
	b.restart()
}

// newScript returns a schedule with a started log, which makes no random calls.
func newScript(t *testing.T, seed uint64, seen map[string]int) *schedule {
	s := &schedule{t: t, random: newRandom(seed), seen: seen, possible: []contents{{}}}
	s.fs = vfstest.New(vfstest.Options{Seed: seed, Size: 1 << 20})
	s.options = Options{FS: s.fs, Prefix: testPrefix, ID: testID, SegmentBytes: 3 * blockSize}
	require.NoError(t, Create(s.options, nil))
	s.log, _ = s.loadPossible(s.options)
	require.NoError(t, s.log.Start(true))
	s.fs.Intercept(s.beforeCall)
	return s
}

// runScript extends the tail, rotates it, and cleans and recycles segments, until a batch fails.
func (s *schedule) runScript() {
	for i := range 18 {
		if i == 6 {
			s.fs.TakeFreeSpace(true)
		}
		if s.commit(&Batch{Changes: []Change{put(i%3, randomText(s.random, 2500)), put(3+i, "")}}) != nil {
			return
		}
	}
}

func (s *schedule) recoverUnderPowerCuts() {
	s.cutsPerCall = 2
	s.fs.ReturnSpace() // the other program has the reserve if a failed write has released it
	l, found := s.loadPossible(s.options)
	s.log = l
	require.NoError(s.t, l.Start(true))
	s.possible = []contents{found}
	require.NoError(s.t, s.commit(&Batch{Changes: []Change{put(0, randomText(s.random, 2000))}}))
	s.checkPowerCut()
}

// After a failed sync, the last commit may be only in clean pages, which a long Load evicts.
func TestStartKeepsLastCommitThatIsEvictedAfterLoad(t *testing.T) {
	for seed := range uint64(30) {
		s := newScript(t, seed, map[string]int{})
		s.fs.FailAt(1, vfstest.OpSync, syscall.EIO)
		require.ErrorIs(t, s.commit(&Batch{Changes: []Change{put(0, noise[:2000])}}), syscall.EIO)
		s.fs.Kill()
		l, found := s.loadPossible(s.options)
		s.fs.Evict()
		l.OnDamage = nil // it notices a lost header
		require.NoError(t, l.Start(true))
		s.possible = []contents{found}
		s.checkPowerCut()
	}
}

func TestPiecesOfUnfinishedBatchJoinNoOtherValue(t *testing.T) {
	initial := newBench(t, vfstest.Options{Size: miB}, Options{SegmentBytes: 4 * blockSize})
	initial.fs.TakeFreeSpace(false)
	for n, hasCrashed := 1, true; hasCrashed; n++ {
		b := initial.copy()
		b.restart()
		b.fs.CrashAt(n)
		hasCrashed = b.tryCommit(put(0, noise[:5*blockSize])) != nil
		b.fs.CancelFaults()
		b.fs.Kill()
		l, found, err := load(b.options)
		require.NoError(t, err)
		require.NoError(t, l.Close())
		b.want = found
		b.restart()
		b.commit(put(0, noise[1:][:5*blockSize]))
		b.restart()
	}
}
