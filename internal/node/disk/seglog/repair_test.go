package seglog

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var repairRounds = flag.Uint64("repair.rounds", 2, "how often TestEveryDamageIsRepaired tries each case")

const trialKeys = 30

// faults damage a file at an offset. The last two are not confined to a sector.
var faults = []struct {
	name  string
	apply func(r *trial, path string, at int64)
}{
	{"a bit", func(r *trial, path string, at int64) { r.fs.FlipBit(path, at, r.random.IntN(8)) }},
	{"zeros", func(r *trial, path string, at int64) { r.fs.ZeroSector(path, at) }},
	{"a stale sector", func(r *trial, path string, at int64) { r.fs.RevertSector(path, at) }},
	{"a read error", func(r *trial, path string, at int64) { r.fs.BreakSector(path, at) }},
	{"a truncation", func(r *trial, path string, at int64) {
		f, err := r.fs.Open(path, os.O_RDWR)
		require.NoError(r.t, err)
		require.NoError(r.t, errors.Join(f.Truncate(at), f.Sync(), f.Close()))
	}},
	{"a missing file", func(r *trial, path string, _ int64) {
		require.NoError(r.t, errors.Join(r.fs.Remove(path), r.fs.SyncDir(r.dir())))
	}},
}

// harmless are the kinds of places at which a flipped bit must not cause a loss.
var harmless = []string{"header", "value", "piece", "piece head", "seal", "padding", "garbage", "zeros"}

var placeKinds = append([]string{"head", "kills", "about", "last header"}, harmless...)

func TestEveryDamageIsRepaired(t *testing.T) {
	seen, seed := map[string]int{}, uint64(0)
	for round := range *repairRounds {
		for _, kind := range placeKinds {
			for i, f := range faults {
				for _, isRunning := range []bool{false, true} {
					seed++
					name := fmt.Sprintf("%d: %s, %s, running %t", seed, f.name, kind, isRunning)
					hasPassed := t.Run(name, func(t *testing.T) {
						if round > 0 || !isRunning {
							parts.Repetition(t)
						}
						newTrial(t, seed, seen).run(kind, i, isRunning)
					})
					if !hasPassed {
						t.FailNow()
					}
				}
			}
		}
	}
	t.Run("events", func(t *testing.T) {
		parts.Repetition(t)
		for _, event := range []string{"a loss", "a damaged value", "a lost record", "a crash finds a loss", "an outdated record"} {
			require.Positive(t, seen[event], event)
		}
	})
}

// A trial damages a log once, and plays its owner until all is repaired.
type trial struct {
	*bench
	seen map[string]int
	// history has all versions of each record, and next is the model after a running batch.
	history map[Name][]stored
	next    *contents
	// hasLoss reports that no start may find the log whole, unless it has the state of the healing.
	hasLoss, isFull bool
	keys, findings  int
}

const healedState = "healed"

func newTrial(t *testing.T, seed uint64, seen map[string]int) *trial {
	random := newRandom(seed)
	o := Options{SegmentBytes: oneOf[int64](random, 2, 4) * blockSize, HashBits: oneOf(random, 0, 0, 4)}
	r := &trial{bench: newBench(t, vfstest.Options{Size: 1 << 20, Seed: seed}, o), seen: seen, history: map[Name][]stored{}}
	r.isFull, r.keys = random.IntN(3) == 0, trialKeys+2
	r.write(&Batch{State: []byte("state"), Changes: []Change{put(trialKeys, noise[:5000])}})
	for range 60 {
		r.writeRandom()
	}
	if r.isFull {
		r.fs.TakeFreeSpace(false)
	}
	for range random.IntN(30) {
		r.write(&Batch{Changes: []Change{put(trialKeys+1, randomText(random, 300))}})
	}
	_, err := r.commitNothing()
	require.NoError(t, err)
	return r
}

func (r *trial) writeRandom() {
	var b Batch
	for range 1 + r.random.IntN(3) {
		key := r.random.IntN(oneOf(r.random, 4, trialKeys))
		length := oneOf(r.random, 0, 20, 20, 700, 700, 1500, 5000)
		b.Changes = append(b.Changes, oneOf(r.random, deletion(key), put(key, randomText(r.random, length)), put(key, randomText(r.random, length))))
	}
	r.write(&b)
}

// write commits a batch as a node does, which probes while a file is missing.
func (r *trial) write(b *Batch) {
	r.t.Helper()
	r.next = new(r.want.after(b))
	for _, c := range b.Changes {
		if !c.IsDeletion {
			r.history[c.Name] = append(r.history[c.Name], storedOf(&c.Record))
		}
	}
	err := r.Commit(b)
	if errors.Is(err, fault.ErrMissing) {
		err = r.Probe()
	}
	require.NoError(r.t, err)
	r.want, r.next = *r.next, nil
}

type spot struct {
	path string
	at   int64
}

// spots returns some bytes of each kind of place.
func (r *trial) spots() map[string][]spot {
	all := map[string][]spot{"zeros": {{r.tail().path, r.tail().length - 1}}}
	for _, g := range r.segments {
		add := func(kind string, from, length int64) {
			if length > 0 {
				all[kind] = append(all[kind], spot{g.path, from + r.random.Int64N(length)})
			}
		}
		for _, e := range entriesOf(r.t, r.Log, g, nil) {
			e.bytes = r.fs.ReadFile(g.path)[e.at.offset():][:e.size()]
			at, isLive := e.at.offset(), e.isIndexed() && r.index.has(r.indexedOf(&e))
			switch {
			case e.at == r.header.at:
				add("last header", at, e.size())
			case e.kind == kindHeader && g != r.tail() && at+sectorSize == g.end:
				add("seal", at, e.size())
				add("padding", at+e.size(), sectorSize-e.size())
			case e.kind == kindHeader:
				add("header", at, e.size())
			case e.kind == kindKills:
				add("kills", at, e.size())
			case e.at == placeOf(r.tail().number, int64(r.header.aboutOffset)):
				add("about", at, e.size())
			case !isLive:
				add("garbage", at, e.size())
			case e.kind == kindPiece:
				add("piece head", at, e.headBytes())
				add("piece", at+e.headBytes(), e.valueBytes)
			default:
				add("head", at, e.headBytes())
				add("value", at+e.headBytes(), e.valueBytes)
			}
		}
	}
	return all
}

func (r *trial) run(kind string, faultIndex int, isRunning bool) {
	s := oneOf(r.random, r.spots()[kind]...)
	if !isRunning {
		r.fs.Kill()
	}
	faults[faultIndex].apply(r, s.path, s.at)
	if faultIndex == 0 && slices.Contains(harmless, kind) {
		require.NoError(r.t, r.checkStart(r.fs.Clone(0)).Loss(), "harmless damage causes a loss")
	}
	if r.isFull && faultIndex < len(faults)-2 {
		r.fs.TakeFreeSpace(true)
	}
	r.fs.Intercept(r.cutPower)
	if !isRunning {
		r.start()
	}
	r.OnDamage, r.IsAnchored = func(error) { r.findings++ }, func() bool { return true }
	if r.random.IntN(2) == 0 {
		r.checkReads()
	}
	for i := 0; !r.isFull && i < r.random.IntN(6); i++ {
		r.writeRandom()
	}
	r.scrub()
	r.repair()

	r.findings = 0
	require.Zero(r.t, r.scrub()+r.findings, "the repair is incomplete")
	require.Nil(r.t, r.TakeDamage())
	fresh, found, err := load(r.copy().options)
	require.NoError(r.t, err, "the repair is incomplete")
	require.Empty(r.t, found.differenceFrom(r.want))
	if kind == "zeros" && isRunning { // only a start reads beyond the last commit of a segment
		return
	}
	require.Equal(r.t, accountsOf(fresh), accountsOf(r.Log), "the accounting is wrong")
	require.False(r.t, fresh.needsRepair(), "the repair is incomplete")
}

// cutPower checks what a power cut before a call would leave.
func (r *trial) cutPower(op vfstest.Op, _ string) error {
	if op != vfstest.OpRead && (r.hasLoss || r.random.IntN(3) == 0) {
		clone := r.fs.Clone(r.random.Uint64())
		clone.PowerCut()
		if r.checkStart(clone).Loss() != nil {
			r.seen["a crash finds a loss"]++
		}
	}
	return nil
}

// loaded is a loaded log with its records.
type loaded struct {
	*Log
	records map[Name]Record
}

// checkStart loads a log. It must have a loss, or else the records of the model.
func (r *trial) checkStart(fsys *vfstest.FS) loaded {
	o := r.options
	o.FS = fsys
	l, err := Open(o)
	require.NoError(r.t, err)
	found, changes := loaded{l, map[Name]Record{}}, fsys.Counters()
	require.NoError(r.t, l.Load(func(record *Record) error {
		_, isRepeated := found.records[record.Name]
		require.False(r.t, isRepeated, "a name has two records")
		require.True(r.t, slices.ContainsFunc(r.history[record.Name], func(s stored) bool { return matches(record, s) }), "a value is wrong")
		found.records[record.Name] = *record
		return nil
	}))
	require.Equal(r.t, changes.BytesWritten, fsys.Counters().BytesWritten)
	if l.Loss() == nil {
		require.False(r.t, r.hasLoss && string(l.State()) != healedState, "a log with a loss looks whole")
		require.True(r.t, found.has(r.want) || r.next != nil && found.has(*r.next), "a log with a loss looks whole")
	}
	return found
}

func matches(found *Record, want stored) bool {
	return found.Value == want.value && found.DamagedBytes == 0 || found.Value == "" && found.DamagedBytes == len(want.value)
}

func (l loaded) has(want contents) bool {
	return string(l.State()) == want.state && maps.EqualFunc(l.records, want.records, func(found Record, s stored) bool { return matches(&found, s) })
}

// start starts the log. After a loss, the model continues with what that has left.
func (r *trial) start() {
	found := r.checkStart(r.fs)
	r.Log, r.want.batches = found.Log, found.Batches()
	r.seen["an outdated record"] += len(r.outdated)
	if r.Loss() == nil {
		require.NoError(r.t, r.Start(true))
		return
	}
	r.seen["a loss"]++
	require.ErrorIs(r.t, r.Start(true), fault.ErrDamaged)
	r.hasLoss, r.want.records = true, map[Name]stored{}
	for name, record := range found.records {
		i := slices.IndexFunc(r.history[name], func(s stored) bool { return matches(&record, s) })
		r.want.records[name] = r.history[name][i]
	}
	require.NoError(r.t, r.Heal())
	r.write(&Batch{State: []byte("state")})
	r.write(&Batch{State: []byte(healedState), EndsLoss: true})
	r.hasLoss = false
	require.NoError(r.t, r.Loss())
	require.NoError(r.t, r.checkStart(r.fs.Clone(0)).Loss(), "a healed log has a loss")
}

func (r *trial) checkReads() {
	for name, want := range r.want.records {
		isFound := false
		err := r.Get(name, func(found *Record) error {
			isFound = matches(found, want)
			return nil
		})
		require.True(r.t, isFound || errors.Is(err, fault.ErrDamaged), "a read is wrong")
	}
}

// scrub runs a scrub, and returns the number of the places that were unrepaired before it.
func (r *trial) scrub() int {
	rest, unrepaired := r.BeginScrub()
	for !rest.IsEmpty() {
		var err error
		rest, _, err = r.Scrub(rest)
		require.NoError(r.t, err)
	}
	return unrepaired
}

// repair writes again what the log reports, and lets it reclaim, until nothing is left to do.
func (r *trial) repair() {
	if r.CheckPaths() != nil {
		require.NoError(r.t, r.Probe())
	}
	for isBusy := true; isBusy; {
		r.reclaim()
		d := r.TakeDamage()
		if isBusy = d != nil; !isBusy {
			break
		}
		r.seen["a damaged value"] += len(d.Values)
		r.seen["a lost record"] += len(d.lost)
		for key := range r.keys {
			name := nameOf(key)
			if s, exists := r.want.records[name]; exists && (d.MayHaveLost(name) || slices.Contains(d.Values, name)) {
				r.write(&Batch{Changes: []Change{put(key, s.value)}})
			}
		}
		d.MarkRestored()
	}
}

// The loader sees no damage, so it compares no names until the digest is wrong.
func TestKillsThatPassForPaddingLeaveNoTwins(t *testing.T) {
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: 4 * blockSize})
	b.commit(put(0, "old"))
	b.commit(put(0, "new"))
	kills := entriesOf(t, b.Log, b.tail(), func(e *entry) bool { return e.kind == kindKills })[0]
	b.commit()
	_, err := b.tail().file.WriteAt(slices.Repeat([]byte{padding}, int(kills.size())), kills.at.offset())
	require.NoError(t, err)

	l, err := Open(b.copy().options)
	require.NoError(t, err)
	last := ""
	require.NoError(t, l.Load(func(r *Record) error { last = r.Value; return nil }))
	require.Equal(t, "new", last)
	require.Equal(t, 1, l.index.count, "a name has two records")
}

func TestValueThatIsMovedPastScrubberIsVerified(t *testing.T) {
	b := newBench(t, vfstest.Options{Size: 1 << 20}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, noise[:1000]))
	path, at := b.locate(0)
	b.fs.FlipBit(path, int64(at.offset+at.size-1), 0)
	rest, _ := b.BeginScrub()
	require.NoError(t, b.churn(1, at.segment))
	rest, _, err := b.Scrub(rest)
	require.NoError(t, err)
	require.True(t, rest.IsEmpty())
	d := b.TakeDamage()
	require.NotNil(t, d, "damage is not noticed")
	require.Equal(t, []Name{nameOf(0)}, d.Values)
}

func TestIdleLogProtectsItsLastCommitOnce(t *testing.T) {
	b := newBench(t, vfstest.Options{}, Options{SegmentBytes: 2 * blockSize})
	b.commit(put(0, "acknowledged"))
	last := b.lastCommit()
	require.False(t, b.NeedsReclaim(), "the log is not idle yet")
	require.True(t, b.NeedsReclaim())
	b.reclaim()
	for range 2 { // only a second check can find the log idle
		require.False(t, b.NeedsReclaim())
	}
	require.Equal(t, b.want.batches, b.Batches())
	b.fs.ZeroSector(b.tail().path, last.from)
	require.True(t, b.copy().isRefused("a zeroed sector in the last batch"))
}

func TestFullLogIsRepairedFromItsReserve(t *testing.T) {
	for _, s := range []shape{{2 * miB, 500, 100}, {3 * miB, 100 * kiB, 1}} {
		for _, isRunning := range []bool{true, false} {
			b := newBench(t, vfstest.Options{Size: s.volume}, Options{})
			b.fillRoom(s)
			b.commit()
			b.fs.TakeFreeSpace(true)
			keys := len(b.want.records)
			for _, key := range []int{0, keys / 2, keys - 1} {
				path, at := b.locate(key)
				b.fs.BreakSector(path, int64(at.offset))
			}
			r := &trial{bench: b, seen: map[string]int{}, history: map[Name][]stored{}, keys: keys}
			for name, record := range b.want.records {
				r.history[name] = []stored{record}
			}
			if !isRunning {
				b.fs.Kill()
				r.start()
			}
			r.scrub()
			r.repair()
			require.False(t, r.needsRepair(), "the repair is incomplete")
			require.Equal(t, isRunning, len(r.want.records) == keys)
			r.restart()
		}
	}
}
