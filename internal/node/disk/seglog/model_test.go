package seglog

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/packfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var modelSeeds = flag.Uint64("model.seeds", 200, "the number of seeds of TestModelWithMoreSeeds")

// A seed allocates much and retains little, so fewer collections save a quarter of the CPU time.
func init() { debug.SetGCPercent(800) }

const quickSeeds, stepsPerSeed = 45, 300

// raceSeeds is the number of seeds in "make race". A commit reads the records that it replaces on
// several goroutines. In these seeds, those find equal hashes, values with pieces, and an error.
const raceSeeds = 15

// events are what the seeds must reach together.
var events = []string{
	"a segment is removed", "a segment is recycled", "a kill is carried", "a segment is cleaned in parts",
	"a record is longer than a segment", "two names have one hash", "a wipe", "an unflagging",
	"a replaced record is offered", "a batch waits for space", "a batch is refused for lack of space",
	"a value has pieces", "a start finds pieces without their batch",
	"a write fails", "a sync fails", "a start fails", "a start finds a torn commit",
	"a start finds a packed tail",
	"a start finds an empty tail", "a start finds an unlisted file", "a start finds a begun segment",
	"a start keeps an unacknowledged batch", "a start drops an unacknowledged batch",
}

func TestModel(t *testing.T) {
	seen := runSeeds(t, 1, quickSeeds)
	t.Run("events", func(t *testing.T) {
		parts.Repetition(t)
		for _, event := range events {
			require.Positive(t, seen[event], event)
		}
	})
}

func TestModelWithMoreSeeds(t *testing.T) {
	parts.Long(t)
	runSeeds(t, 1+quickSeeds, *modelSeeds)
}

// runSeeds stops at the first seed that fails. It returns how often each event has happened.
func runSeeds(t *testing.T, first, count uint64) map[string]int {
	seen := map[string]int{}
	for seed := first; seed < first+count; seed++ {
		hasPassed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed > raceSeeds {
				parts.Repetition(t)
			}
			newSchedule(t, seed, seen).run()
		})
		if !hasPassed {
			t.FailNow()
		}
	}
	for _, event := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%7d times: %s", seen[event], event)
	}
	return seen
}

// A schedule runs random calls and faults against a log, and compares it with a model.
type schedule struct {
	t       *testing.T
	random  *rand.Rand
	fs      *vfstest.FS
	volume  vfstest.Options
	options Options
	// keys is the number of keys, and maxValue the length of most values at most.
	keys, maxValue int
	// cutsPerCall is the mean number of power cuts that are checked before a call.
	cutsPerCall float64
	// maxOpenFiles, unless it is 0, packs the other files into a host, which is then open.
	maxOpenFiles int64
	host         vfs.File
	seen         map[string]int

	log *Log
	// possible has the contents that a start may find: the acknowledged ones, and then those after
	// a batch that has not been acknowledged.
	possible []contents
	// replaced has the records that Versions must still find.
	replaced []Record
	// hasFaults reports that a fault was planned since the last start.
	hasFaults bool
}

func newSchedule(t *testing.T, seed uint64, seen map[string]int) *schedule {
	random := newRandom(seed)
	s := &schedule{t: t, random: random, cutsPerCall: 0.25, seen: seen, possible: []contents{{}}}
	s.keys, s.maxValue = oneOf(random, 3, 20, 60, 150), oneOf(random, 10, 300, 1500)
	s.options = Options{Prefix: testPrefix, ID: random.Uint64(), HashBits: oneOf(random, 2, 4, 4, 0)}
	s.options.SegmentBytes = oneOf[int64](random, 1, 2, 4, 8) * blockSize

	s.volume = vfstest.Options{Seed: seed, CopyOnWrite: random.IntN(6) == 0, Windows: random.IntN(4) == 0}
	s.volume.DelaysFreeing = s.volume.CopyOnWrite
	limit := roundUp(s.options.SegmentBytes*oneOf[int64](random, 6, 8, 12)+int64(s.keys*s.maxValue/4), blockSize)
	switch random.IntN(5) {
	case 0: // unlimited
	case 1:
		s.volume.Size, s.volume.Quota = 1<<30, limit
	default:
		s.volume.Size = limit
	}
	s.fs = vfstest.New(s.volume)
	s.options.FS = s.fs
	s.maxOpenFiles = []int64{0, 0, 0, 1, 3}[seed%5]
	return s
}

func (s *schedule) run() {
	require.NoError(s.t, Create(s.options, nil))
	if s.maxOpenFiles > 0 {
		require.NoError(s.t, s.fs.WriteFile(testPrefix, make([]byte, blockSize)))
	}
	s.fs.PowerCut()
	s.fs.Intercept(s.beforeCall)
	s.start()
	for range stepsPerSeed {
		s.finish(s.step())
	}
	s.checkReads()
	s.checkAccounting()
}

// step makes a call, or plans a fault. It returns the error of the call.
func (s *schedule) step() error {
	switch n := s.random.IntN(100); {
	case n < 70:
		return s.commit(s.randomBatch())
	case n < 78:
		return s.reclaim()
	case n < 80:
		return s.log.Probe()
	case n < 83:
		s.checkReads()
	case n < 86:
		s.checkAccounting()
	case n < 87:
		s.restart()
	case n < 88:
		s.fs.Evict()
	case n < 89:
		s.fs.TakeFreeSpace(s.random.IntN(2) == 0)
	case n < 90:
		s.fs.ReturnSpace()
	default:
		s.planFault()
	}
	return nil
}

// finish restarts the log if a call has failed or the process has crashed.
func (s *schedule) finish(err error) {
	if err != nil {
		s.checkFailure(err)
	}
	if err != nil || s.fs.HasCrashed() {
		s.restart()
	}
}

// checkFailure requires that a fault explains an error.
func (s *schedule) checkFailure(err error) {
	switch {
	case errors.Is(err, fault.ErrDamaged):
		s.t.Fatalf("refused as damaged: %v", err)
	case vfs.LacksSpace(err) && s.volume.Size > 0:
		s.seen["a batch is refused for lack of space"]++
	case !s.hasFaults:
		s.t.Fatalf("failed without a fault: %v", err)
	case strings.HasPrefix(err.Error(), "write "):
		s.seen["a write fails"]++
	case strings.HasPrefix(err.Error(), "sync "):
		s.seen["a sync fails"]++
	}
}

// planFault makes one of the next calls fail, or crash. It first chooses the kind of call, so that
// the rare kinds fail often.
func (s *schedule) planFault() {
	s.hasFaults = true
	ops := oneOf(s.random, vfstest.OpChange, vfstest.OpChange, vfstest.OpWrite, vfstest.OpSync, vfstest.OpSync,
		vfstest.OpOpen, vfstest.OpAllocate, vfstest.OpTruncate, vfstest.OpRename, vfstest.OpRemove, vfstest.OpSyncDir)
	err := oneOf[error](s.random, vfstest.ErrCrashed, vfstest.ErrCrashed, syscall.EIO, syscall.ENOSPC, syscall.EDQUOT)
	if ops == vfstest.OpOpen && s.random.IntN(2) == 0 {
		err = syscall.EMFILE
	}
	s.fs.FailAt(1+s.random.IntN(oneOf(s.random, 2, 8)), ops, err)
}

func (s *schedule) randomName() Name {
	key := s.random.IntN(s.keys)
	if s.random.IntN(2) == 0 { // a hot set leaves cold segments, whose kills must be carried
		key = s.random.IntN(1 + s.keys/10)
	}
	return keyName(key)
}

// keyName gives two kinds the same keys, of which one is empty.
func keyName(key int) Name {
	return Name{MinKind + Kind(key%2), strings.Repeat(fmt.Sprint(key/2, "."), key/2%7+min(key/2, 1))}
}

func (s *schedule) randomBatch() *Batch {
	random := s.random
	b := &Batch{Wipe: random.IntN(150) == 0, Unflag: random.IntN(30) == 0}
	if random.IntN(10) == 0 {
		b.State = []byte(trickyText(random, random.IntN(oneOf(random, 2, 50, 1200))))
	}
	for range random.IntN(oneOf(random, 2, 4, 4, 12)) {
		b.Changes = append(b.Changes, s.randomChange(s.maxValue))
	}
	switch random.IntN(60) {
	case 0:
		b.Changes = append(b.Changes, s.randomChange(3*int(s.options.SegmentBytes)))
	case 1:
		for range s.keys {
			b.Changes = append(b.Changes, s.randomChange(10))
		}
	}
	return b
}

func (s *schedule) randomChange(maxValue int) Change {
	random := s.random
	r := Record{Name: s.randomName(), IsFlagged: random.IntN(2) == 0}
	if random.IntN(5) == 0 {
		return Change{Record: r, IsDeletion: true}
	}
	r.Body = []byte(trickyText(random, random.IntN(40)))
	if random.IntN(5) > 0 {
		r.Value = trickyText(random, random.IntN(maxValue))
	}
	return Change{Record: r}
}

func (s *schedule) commit(b *Batch) error {
	before, after := s.possible[0], s.possible[0].after(b)
	s.possible = append(s.possible, after)
	if err := s.log.Commit(b); err != nil {
		return err
	}
	s.possible = []contents{after}

	s.count("a wipe", b.Wipe)
	s.count("an unflagging", b.Unflag)
	s.count("two names have one hash", hasCollision(&s.log.index))
	for _, change := range b.Changes {
		s.count("a record is longer than a segment", int64(len(after.records[change.Name].value)) > s.options.SegmentBytes)
		s.count("a value has pieces", change.pieces.count > 0)
		if old := before.records[change.Name]; old.value != "" {
			s.replaced = append(s.replaced, Record{Name: change.Name, Value: old.value})
		}
	}
	if b.Wipe {
		s.replaced = nil
	}
	return nil
}

func (s *schedule) count(event string, hasHappened bool) {
	if hasHappened {
		s.seen[event]++
	}
}

// reclaim runs the cleaner for a few steps, or until it rests.
func (s *schedule) reclaim() error {
	const maxSteps = 500
	for step := range oneOf(s.random, 1, 2, maxSteps+1) {
		kills, tail := s.log.tail().kills, s.log.tail()
		if hasCleaned, err := s.log.Reclaim(); err != nil || !hasCleaned {
			return err
		}
		s.count("a kill is carried", tail.kills > kills)
		s.count("a segment is cleaned in parts", s.log.header.cleaned != 0)
		require.Less(s.t, step, maxSteps, "the cleaner does not come to rest")
	}
	return nil
}

// restart ends the log in any way, and starts it again.
func (s *schedule) restart() {
	switch s.random.IntN(4) {
	case 0, 1:
		s.fs.PowerCut()
	case 2:
		s.fs.Kill()
	case 3:
		require.NoError(s.t, s.log.Close())
		if s.host != nil {
			require.NoError(s.t, s.host.Close())
		}
		require.Zero(s.t, s.fs.OpenFiles(), "files stay open")
		s.fs.Kill()
	}
	s.start()
}

// start starts the log. A fault may interrupt that.
func (s *schedule) start() {
	s.hasFaults, s.replaced = false, nil
	if s.random.IntN(4) == 0 {
		s.fs.Evict()
	}
	l, found := s.loadPossible(s.options)
	s.log, l.Hooks = l, Hooks{OnReplace: s.onReplace, Warn: s.onWarning, OnDamage: s.onWarning}
	if s.random.IntN(3) > 0 {
		l.AwaitSpace = s.awaitSpace
	}
	if s.random.IntN(3) == 0 {
		s.planFault()
	}
	err := l.Start(s.random.IntN(10) > 0)
	if vfs.LacksSpace(err) && !s.hasFaults {
		require.True(s.t, s.volume.CopyOnWrite, "a full disk stops a start: %v", err)
		s.addSpace()
	}
	if err == nil {
		s.possible = []contents{found} // the owner may have replied with them
	}
	s.count("a start fails", err != nil)
	s.finish(err)
}

// loadPossible loads a log, which must have one of the possible contents.
func (s *schedule) loadPossible(o Options) (*Log, contents) {
	outer := o.FS
	if s.maxOpenFiles > 0 {
		o.FS = s.withPackedFiles(outer)
	}
	l, found, err := loadWith(o, Hooks{OnDamage: func(err error) { s.t.Fatalf("a start is wrong to warn: %v", err) }})
	if err != nil {
		s.t.Fatalf("a start is wrong to refuse the log: %v", err)
	}
	_, err = outer.Stat(l.tail().path)
	isPacked := errors.Is(err, os.ErrNotExist)
	isLatest := found.differenceFrom(s.possible[len(s.possible)-1]) == ""
	if difference := found.differenceFrom(s.possible[0]); difference != "" && !isLatest {
		s.t.Fatalf("a start is wrong: %s", difference)
	}
	s.count("a start keeps an unacknowledged batch", len(s.possible) > 1 && isLatest)
	s.count("a start drops an unacknowledged batch", !isLatest)
	s.count("a start finds pieces without their batch", endsWithPieces(s.t, l))
	s.count("a start finds a packed tail", isPacked)
	s.count("a start finds an empty tail", l.tail().end == 0)
	s.count("a start finds an unlisted file", len(l.reserve.unlisted) > 0)
	s.count("a start finds a begun segment", l.header.cleaned != 0)
	written := segment{file: l.tail().file, length: l.tail().length}
	require.NoError(s.t, written.findEnd())
	s.count("a start finds a torn commit", written.end > l.tail().end)
	return l, found
}

func (s *schedule) withPackedFiles(outer vfs.FS) vfs.FS {
	host, err := outer.Open(testPrefix, os.O_RDWR)
	require.NoError(s.t, err)
	if outer == s.options.FS {
		s.host = host
	}
	packed, err := packfs.New(packfs.Options{Outer: outer, Host: host, RootsAt: []int64{0, vfs.SectorSize}, Prefix: testPrefix, MaxOpenFiles: s.maxOpenFiles})
	if err != nil {
		s.t.Fatalf("a start is wrong to refuse the host: %v", err)
	}
	return packed
}

// endsWithPieces reports whether the last commit has only pieces, and none of them is live.
func endsWithPieces(t *testing.T, l *Log) bool {
	isLast := func(e *entry) bool { return e.at > l.header.at && e.kind != kindAbout }
	all := entriesOf(t, l, l.tail(), isLast)
	garbage := entriesOf(t, l, l.tail(), func(e *entry) bool { return isLast(e) && e.kind == kindPiece && !l.index.has(l.indexedOf(e)) })
	return len(all) > 0 && len(all) == len(garbage)
}

// beforeCall intercepts the calls of the file system.
func (s *schedule) beforeCall(op vfstest.Op, path string) error {
	if op == vfstest.OpRead || s.fs.HasCrashed() {
		return nil
	}
	isSegment := strings.Contains(path, segmentInfix)
	s.count("a segment is removed", isSegment && op == vfstest.OpRemove)
	s.count("a segment is recycled", isSegment && op == vfstest.OpRename && path < s.log.tail().path)
	for cuts := s.cutsPerCall; s.random.Float64() < cuts; cuts-- {
		s.checkPowerCut()
	}
	return nil
}

// checkPowerCut checks what a power cut would leave now. It works on a copy, which is much cheaper
// than a restart.
func (s *schedule) checkPowerCut() {
	o, clone := s.options, s.fs.Clone(s.random.Uint64())
	clone.PowerCut()
	o.FS, o.IsReadOnly = clone, true
	s.loadPossible(o)
}

// awaitSpace is the SpaceWaiter of an operator who frees space, or stops the node.
func (s *schedule) awaitSpace(err error, attempt func() error) error {
	require.ErrorIs(s.t, err, fault.ErrNoSpace)
	s.seen["a batch waits for space"]++
	for i := 0; i < 2 && errors.Is(err, fault.ErrNoSpace); i++ {
		if s.random.IntN(2) == 0 {
			s.fs.ReturnSpace()
		}
		s.log.AwaitSpace = nil // a nested wait would not end
		err = attempt()
		s.log.AwaitSpace = s.awaitSpace
	}
	return err
}

// addSpace lets a start succeed on a copy-on-write volume.
func (s *schedule) addSpace() {
	s.fs.ReturnSpace()
	s.volume.Size += s.options.SegmentBytes
	s.fs.Resize(s.volume.Size)
	if s.volume.Quota > 0 {
		s.volume.Quota += s.options.SegmentBytes
		s.fs.SetQuota(s.volume.Quota)
	}
}
