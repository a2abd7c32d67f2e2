package disk

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// flipIn flips a bit in the last occurrence of a text in the simulated segments.
func flipIn(t *testing.T, fsys *vfstest.FS, text string) {
	t.Helper()
	for _, path := range slices.Backward(segmentsIn(t, fsys, simulatedDir)) {
		if at := bytes.LastIndex(fsys.ReadFile(path), []byte(text)); at >= 0 {
			fsys.FlipBit(path, int64(at), 0)
			return
		}
	}
	t.Fatalf("no segment has %q", text)
}

// startWith starts a simulated store, and returns what it loads.
func startWith(t *testing.T, fsys *vfstest.FS) (*disk, []paxos.Write) {
	t.Helper()
	s, err := openWith(simulatedDir, nodeA, 1, onSimulated(fsys))
	require.NoError(t, err)
	return s, loaded(t, s)
}

// stoppedWith returns the files of a store that has appended some writes.
func stoppedWith(t *testing.T, ws ...paxos.Write) *vfstest.FS {
	fsys := vfstest.New(vfstest.Options{Size: 4 << 20})
	s, _ := startWith(t, fsys)
	require.NoError(t, s.Append(ws))
	require.NoError(t, s.Close())
	return fsys
}

func scrubAll(t *testing.T, s *disk) Scrub {
	t.Helper()
	for s.BeginScrub(); !s.Condition().Running.Began.IsZero(); {
		require.NoError(t, s.Scrub())
	}
	return s.Condition().Completed
}

func newID(s *disk) []paxos.Write {
	return []paxos.Write{{Kind: paxos.WriteSelf, Self: &paxos.NodeID{Name: nodeA, Incarnation: s.Incarnation() + 1}}}
}

func TestDamagedValueLoadsAsLostEntry(t *testing.T) {
	for _, length := range []int{300, 30_000} {
		w := record("key", 1, length)
		fsys, lost := stoppedWith(t, w), w
		lost.Record.Held.Entry = w.Record.Held.Entry.AsLost()
		flipIn(t, fsys, "vvvv")
		s, found := startWith(t, fsys)
		require.NoError(t, s.LostState())
		require.Equal(t, []paxos.Write{lost}, found)
		require.Nil(t, s.TakeDamage())
		require.Equal(t, 1, scrubAll(t, s).Found)
		require.Equal(t, []paxos.Key{"key"}, s.TakeDamage().Values())

		require.NoError(t, s.Append([]paxos.Write{lost}))
		values, err := s.ReadValues([]paxos.ValueRef{refOf(w)})
		require.NoError(t, err)
		require.Empty(t, values[0])
		require.Zero(t, scrubAll(t, s).Found)
		require.NoError(t, s.Close())
		_, found = startWith(t, fsys)
		require.Equal(t, []paxos.Write{lost}, found)
	}
}

func TestDamagedValueThatNoStubStandsForIsLostRecord(t *testing.T) {
	intent, vote := record("key", 1, 300), record("key", 1, 300).Record.Held
	intent.Record.Held.Entry.Value = paxos.Value([]byte{paxos.IntentTag}) + intent.Record.Held.Entry.Value
	provisional := paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: "key"}}
	provisional.Record.Provisional = &paxos.ProvisionalVote{Entry: vote.Entry}
	for name, w := range map[string]paxos.Write{"an intent": intent, "a provisional vote": provisional} {
		other := record("other", 1, 1)
		fsys := stoppedWith(t, w, other)
		flipIn(t, fsys, "vvvv")
		s, found := startWith(t, fsys)
		require.ErrorIs(t, s.LostState(), ErrDamaged, "%s passes for a stub", name)
		require.Equal(t, []paxos.Write{other}, found)
		require.NoError(t, s.Append(newID(s)))
		require.NoError(t, s.Close())
		s, found = startWith(t, fsys)
		require.NoError(t, s.LostState())
		require.Equal(t, []paxos.Write{other}, found)
	}
}

func TestLostStateChangesNoFileUntilNewID(t *testing.T) {
	dir := memoryDir(t)
	s := openSmall(t, dir, 1, smallSegment)
	require.NoError(t, s.Append([]paxos.Write{record("damaged", 1, 1), record("intact", 1, 1)}))
	require.NoError(t, s.Close())
	corrupt(t, segmentsIn(t, vfs.OS{}, dir)[0], "damaged")
	before := contentsOf(t, dir)
	marks := paxos.SavedMarks{Cluster: 3, Epoch: 2}
	use := func() *disk {
		s := openSmall(t, dir, 1, smallSegment)
		require.ErrorContains(t, s.LostState(), FileName+".log-00000001: checksum mismatch at offset")
		require.ErrorIs(t, s.Append([]paxos.Write{record("refused", 1, 1)}), ErrDamaged)
		s.BeginScrub()
		_, err := s.Reclaim()
		for _, err := range []error{err, s.Probe(), s.CheckPaths(), s.Scrub(), s.SaveMarks(marks), s.SaveCapabilities(nil)} {
			require.NoError(t, err)
		}
		require.False(t, s.NeedsReclaim())
		require.Positive(t, s.Space().Room)
		require.Len(t, s.Condition().Incidents, 1)
		return s
	}
	require.NoError(t, use().Close())
	_, err := Rename(dir, Names{New: map[string]string{nodeA: "b@1"}})
	require.ErrorIs(t, err, ErrDamaged)
	require.Equal(t, before, contentsOf(t, dir))

	s = use()
	ws, incarnation := newID(s), s.Incarnation()
	require.NoError(t, s.Append(ws))
	require.NoError(t, s.LostState())
	require.NoError(t, s.Close())
	s = open(t, dir, 1)
	require.NoError(t, s.LostState())
	require.Equal(t, *ws[0].Self, s.Self())
	require.Equal(t, []paxos.Write{record("intact", 1, 1)}, loaded(t, s))
	require.Equal(t, []paxos.Run{{Incarnation: 1, Commits: 1}, {Incarnation: incarnation, Commits: 1}}, s.Runs())
	require.Equal(t, marks.Cluster, s.Marks().Cluster)
}

func TestHealingIsAtomicOnFullVolume(t *testing.T) {
	parts.Repetition(t)
	t.Parallel()
	initial := vfstest.New(vfstest.Options{Size: 1 << 20})
	s, _ := startWith(t, initial)
	for batch := range slices.Chunk(votes(40, 2000), 4) {
		require.NoError(t, s.Append(batch))
	}
	old := s.Self()
	require.NoError(t, s.Close())
	for _, path := range segmentsIn(t, initial, simulatedDir) {
		damaged := initial.Clone(0)
		require.NoError(t, damaged.Remove(path))
		require.NoError(t, damaged.SyncDir(simulatedDir))
		damaged.TakeFreeSpace(true)
		s, want := startWith(t, damaged.Clone(0))
		if s.LostState() == nil { // the first segment has no record
			continue
		}
		heal := func(fsys *vfstest.FS) error {
			s, _, err := tryStart(fsys, nodeA, 1)
			if err != nil {
				return err
			}
			return s.Append(newID(s))
		}
		crashEverywhere(t, damaged, heal, func(fsys *vfstest.FS) {
			s, found := startWith(t, fsys)
			require.Equal(t, s.Self() == old, s.LostState() != nil, "a directory is whole under its old ID, or lost under its new one")
			require.ElementsMatch(t, want, found)
		})
	}
}

func TestMarksIdentifyMemberWithoutMetadata(t *testing.T) {
	dir := memoryDir(t)
	s := open(t, dir, 5)
	other := paxos.Mark{Member: paxos.NodeID{Name: "b@1", Incarnation: 8}, Incarnation: 9, Commits: 1}
	require.NoError(t, s.SaveMarks(paxos.SavedMarks{Writer: paxos.Run{Incarnation: 7}, Marks: []paxos.Mark{other, {Member: s.Self(), Incarnation: 7, Commits: 1}}}))
	require.NoError(t, s.Close())
	require.NoError(t, os.Remove(segmentsIn(t, vfs.OS{}, dir)[0]))
	_, err := Open(dir, "b@1", 1)
	require.ErrorIs(t, err, ErrOtherNode)

	s = open(t, dir, 1)
	require.ErrorContains(t, s.LostState(), "is missing")
	require.Equal(t, paxos.NodeID{Name: nodeA, Incarnation: 5}, s.Self())
	require.Greater(t, s.Incarnation(), uint64(7))
	require.NoError(t, s.Append(append(newID(s), record("key", 1, 1))))
	require.NoError(t, s.Close())
	s = open(t, dir, 1)
	require.NoError(t, s.LostState())
	require.Equal(t, []paxos.Write{record("key", 1, 1)}, loaded(t, s))
}

func TestLostRecordsAreReportedUntilRestored(t *testing.T) {
	slot := paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: 7, Floor: paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "floor"}}}}
	all, fsys := []paxos.Write{record("damaged", 1, 30_000), record("intact", 1, 1), slot}, vfstest.New(vfstest.Options{})
	s, _ := startWith(t, fsys)
	require.NoError(t, s.Append(all))
	used := s.Space().Used
	flipIn(t, fsys, "damaged")
	flipIn(t, fsys, "floor")
	require.Positive(t, scrubAll(t, s).Found)
	reclaimAll(t, s)
	d := s.TakeDamage()
	require.True(t, d.HasLostRecords() && d.MayHaveLost("damaged") && d.MayHaveLostSlot(7))
	require.False(t, d.MayHaveLost("intact") || d.MayHaveLostSlot(8))
	require.NoError(t, s.Append([]paxos.Write{all[0], slot}))
	restarted, _ := startWith(t, fsys.Clone(0))
	require.Error(t, restarted.LostState())

	d.MarkRestored()
	require.True(t, s.NeedsReclaim())
	reclaimAll(t, s)
	restarted, found := startWith(t, fsys.Clone(0))
	require.NoError(t, restarted.LostState())
	require.ElementsMatch(t, all, found)
	require.Equal(t, used, s.Space().Used, "the pieces of the lost record are still live")
}

func TestDamagedAnchorIsWrittenAgain(t *testing.T) {
	path, w := filepath.Join(simulatedDir, FileName), record("key", 1, 1)
	intact := stoppedWith(t, w)
	for name, damage := range map[string]func(*vfstest.FS, string, int64){
		"a bit":        func(fsys *vfstest.FS, path string, at int64) { fsys.FlipBit(path, at, 1) },
		"zeros":        (*vfstest.FS).ZeroSector,
		"a read error": (*vfstest.FS).BreakSector,
	} {
		trailer := int64(len(anchorStub) + len(anchorMagic))
		places := [][]int64{{17}, {1030}, {trailer - 1}, {trailer}, {trailer + 11}, {trailer + 19}, {0, trailer}}
		if name != "a bit" {
			places = append(places, []int64{0, 512, 1024, 1536, 2048, 2560, 3072, 3584})
		}
		for i, offsets := range slices.Concat(places, places) {
			fsys, isRunning := intact.Clone(0), i < len(places)
			var s *disk
			if isRunning {
				s, _ = startWith(t, fsys)
			}
			for _, at := range offsets {
				damage(fsys, path, at)
			}
			if isRunning {
				require.Equal(t, 1, scrubAll(t, s).Found, "%s at %d", name, offsets)
				require.True(t, s.NeedsReclaim())
				reclaimAll(t, s)
			} else {
				s, _ = startWith(t, fsys)
			}
			require.NoError(t, s.LostState())
			require.Equal(t, intact.ReadFile(path), fsys.ReadFile(path), "%s at %d", name, offsets)
			require.Zero(t, scrubAll(t, s).Found)
		}
	}
}

func TestConditionOutlastsRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, all := memoryDir(t), votes(30, 100_000)
		s := open(t, dir, 1)
		require.NoError(t, s.Append(append(all, paxos.Write{Kind: paxos.WritePromise, Record: record("last", 1, 1).Record})))
		s.BeginScrub()
		require.NoError(t, s.Scrub())
		before := s.Condition().Running
		require.InDelta(t, 1<<20, before.Verified, 1<<17)
		require.InDelta(t, 3_000_000, before.Verified+before.Remaining, 1<<16)
		require.NoError(t, s.Close())

		s = open(t, dir, 1)
		after := s.Condition().Running
		require.True(t, before.Began.Equal(after.Began) && before.Verified == after.Verified && before.Remaining == after.Remaining)
		var logged bytes.Buffer
		s.SetLogger(slog.New(slog.NewTextHandler(&logged, nil)))
		for _, path := range segmentsIn(t, vfs.OS{}, dir)[1:] {
			corrupt(t, path, strings.Repeat("v", 30_000))
		}
		for range 3 { // the values stay unrepaired
			require.Equal(t, len(all), scrubAll(t, s).Found)
			require.Len(t, s.TakeDamage().Values(), len(all))
			time.Sleep(2 * incidentPeriod)
		}
		require.Equal(t, maxWarnings, strings.Count(logged.String(), "is damaged"))
		require.NoError(t, s.Append(all))
		require.NoError(t, s.Close())

		c := open(t, dir, 1).Condition()
		require.Len(t, c.Incidents, 1)
		require.Equal(t, len(all), c.Completed.Found)
		require.True(t, c.Since.Equal(before.Began))
	})
}

func TestScrubBesideCommitsEndsAndFindsNothing(t *testing.T) {
	fsys, chance := vfstest.New(vfstest.Options{Size: 2 << 20}), rand.New(rand.NewPCG(1, 1))
	s, _ := startWith(t, fsys)
	fsys.TakeFreeSpace(false) // so files are reused
	isDone := make(chan struct{})
	var scrubber sync.WaitGroup
	scrubber.Go(func() {
		for {
			for s.BeginScrub(); !s.Condition().Running.Began.IsZero(); {
				assert.NoError(t, s.Scrub())
			}
			select {
			case <-isDone:
				return
			default:
			}
		}
	})
	written := map[paxos.Key]paxos.Write{}
	for i := range uint64(600) {
		w := record(fmt.Sprint(chance.IntN(4)), 1+i, chance.IntN(10_000))
		written[w.Record.Key] = w
		assert.NoError(t, s.Append([]paxos.Write{w}))
	}
	close(isDone)
	scrubber.Wait()
	require.Empty(t, s.Condition().Incidents)
	requireValues(t, s, slices.Collect(maps.Values(written))...)
}
