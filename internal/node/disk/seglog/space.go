package seglog

import (
	"errors"
	"fmt"
	"math"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

const (
	// minReserve, baseReserve and maxReserve are the reserve on the smallest volume, that of an
	// empty log, and that of a large one.
	minReserve, baseReserve, maxReserve = 1 << 20, 6 << 20, 64 << 20
	// segmentsPerReserve is the ratio of the reserve to the length of a segment.
	segmentsPerReserve = 4
	maxSegmentLimit    = maxReserve / segmentsPerReserve
	// maxShortRecord is the size in bytes up to which a record is short. Locks and tombstones are.
	maxShortRecord = 1024
)

// The parts of the reserve that must stay free after a batch, in sixteenths. The cleaner needs a
// segment, which is four of them.
const (
	freeWithoutCleaning = 10 // otherwise the batch first waits for the cleaner
	freeAfterLongGrowth = 8
	freeAfterGrowth     = 6
	freeAfterChanges    = 1 // for the commits of starts and of retirements
)

// Space describes the use of the disk by a log, in bytes.
type Space struct {
	// Files is what the files occupy, with the garbage and the reserve.
	Files int64
	// Used is the size of the live records. Before Start, it includes the garbage. A log with a
	// Loss counts as started once it is loaded.
	Used int64
	// Room is how much Used can still grow: the available bytes of the file system and the garbage,
	// less what the reserve lacks and what the cleaner cannot free. It is never negative.
	Room int64
	// Volume is the size of the file system. It is 0 if that is unknown, and before Start. Room is
	// then meaningless.
	Volume int64
}

// Space returns the use of the disk. It may be called concurrently with any method. It queries the
// file system, so it can block if that hangs.
func (l *Log) Space() Space {
	l.measure()
	l.mu.RLock()
	defer l.mu.RUnlock()
	u := &l.usage
	s := Space{Files: u.length + u.spares, Used: u.end}
	if !l.isStarted && (l.damage.loss == nil || !l.damage.isLoaded) {
		return s
	}
	s.Used, s.Volume = u.live, l.volume.Load()
	if s.Volume > 0 {
		s.Room = max(l.obtainable()+s.Files-s.Used-l.withheld(), 0)
	}
	return s
}

// measure queries the file system.
func (l *Log) measure() {
	volume, available := l.options.FS.Space(l.dir())
	l.volume.Store(volume)
	l.available.Store(available)
}

// obtainable returns the bytes that the log can get from the file system, as last measured.
func (l *Log) obtainable() int64 {
	switch {
	case l.isRefused.Load():
		return 0
	case l.volume.Load() == 0:
		return math.MaxInt64 / 4
	}
	return l.available.Load()
}

// free returns the bytes that can be written without cleaning.
func (l *Log) free() int64 { return l.obtainable() + l.usage.spares + l.usage.slack }

// nominalReserve depends only on the live records and the volume, so that what fits into one log
// fits into another one on an equal volume.
func (l *Log) nominalReserve() int64 {
	if fixed := l.options.SegmentBytes; fixed != 0 {
		return segmentsPerReserve * roundUp(fixed, blockSize)
	}
	size := min(baseReserve+l.usage.live/8, maxReserve)
	if volume := l.volume.Load(); volume > 0 {
		size = min(size, minReserve+volume/8)
	}
	return size
}

func (l *Log) reserveSize() int64 {
	if !l.hasReserve {
		return 0
	}
	return l.nominalReserve()
}

// withheld returns the bytes of the volume that are no room for records: the reserve, and the
// residue. A batch that fills the room leaves a quarter of the reserve unused, which takes the
// residue of a log of up to about 4 GiB.
func (l *Log) withheld() int64 {
	reserve := l.reserveSize()
	return reserve + max(l.residue()-reserve/4, 0)
}

// segmentLimit returns the length of a new segment. Only a single commit makes one longer. Each
// commit that retires a segment has the state, so the cleaner would not come to rest if a segment
// held only one of them.
func (l *Log) segmentLimit() int64 {
	const minStates = 4
	forStates := roundUp(minStates*int64(len(l.about.state)), blockSize)
	return max(l.nominalReserve()/segmentsPerReserve/blockSize*blockSize, forStates)
}

// demand is what a batch needs of the disk.
type demand struct {
	// size bounds the length of its records and kills, and growth is the change of the live bytes.
	size, growth int64
	// divisible is the size of the pieces that may be committed before the batch.
	divisible int64
	// replacedPieces is the size of the pieces whose life the batch ends.
	replacedPieces int64
	// hasChanges and hasLongRecord select the part of the reserve that the batch may use.
	hasChanges, hasLongRecord bool
}

// demandOf returns the demand of a batch that replaces nothing.
func demandOf(b *Batch, pieces []Record) demand {
	d := demand{hasChanges: len(b.Changes) > 0, hasLongRecord: len(pieces) > 0}
	for i := range pieces {
		d.divisible += pieces[i].Size()
	}
	d.growth = d.divisible
	for i := range b.Changes {
		if change := &b.Changes[i]; !change.IsDeletion {
			size := change.Size()
			d.growth, d.hasLongRecord = d.growth+size, d.hasLongRecord || size > maxShortRecord
		}
	}
	d.size = d.growth + maxKillsBytes(len(b.Changes))
	if b.Wipe { // it would delete earlier pieces
		d.growth, d.divisible = 0, 0
	}
	return d
}

// less returns the demand of a batch that replaces some records.
func (d demand) less(formers []former) demand {
	for i := range formers {
		d.growth -= int64(formers[i].size)
		for _, piece := range formers[i].pieces {
			d.replacedPieces += int64(piece.size)
		}
	}
	d.growth -= d.replacedPieces
	return d
}

// mustStayFree returns the bytes that must stay free, given a sixteenth of the reserve. Replaced
// pieces count as free, so that a little growth does not stop the overwrite of a long value.
func (d demand) mustStayFree(sixteenth int64) int64 {
	switch {
	case d.growth > 0 && d.hasLongRecord:
		return max(freeAfterLongGrowth*sixteenth-d.replacedPieces, freeAfterChanges*sixteenth)
	case d.growth > 0:
		return freeAfterGrowth * sixteenth
	case d.hasChanges:
		return freeAfterChanges * sixteenth
	}
	return 0
}

// freeFor is free for a batch that needs some room. Growth cannot count on the unused ends of
// segments: another program may take them once they are trimmed, and leave the cleaner nothing.
func (l *Log) freeFor(d demand, room int64) int64 {
	if d.growth <= 0 {
		return l.free()
	}
	free := l.free() - l.usage.slack
	if room <= l.tailRoom() {
		free += l.tail().slack()
	}
	return free
}

// freeInUnits is the part of free that commits with some room can use without returning a file's
// blocks to the file system, where another program may take them.
func (l *Log) freeInUnits(room int64) int64 {
	free := l.obtainable() + l.tailRoom()/room*room
	for _, s := range l.reserve.spares {
		free += s.length / room * room
	}
	return free
}

// roomForPiece returns the room that a commit of one piece needs.
func (l *Log) roomForPiece() int64 {
	return l.roomFor(maxPrefixBytes+pieceIDBytes+checksumBytes+int64(l.pieceBytes()), nil)
}

// awaitRoom repeats makeRoom while it lacks space.
func (l *Log) awaitRoom(d demand, state []byte) error {
	return l.waitAfter(l.makeRoom(d, state), d.size, func() error {
		if err := l.restoreReserve(); err != nil {
			return err
		}
		return l.makeRoom(d, state)
	})
}

// makeRoom gives the tail room for a batch. It first cleans if the free space is low. If the batch
// cannot have a file of its own, the room may suffice only for the next piece.
func (l *Log) makeRoom(d demand, state []byte) error {
	for {
		room, sixteenth := l.roomFor(d.size, state), l.reserveSize()/16
		ample := room + max(freeWithoutCleaning*sixteenth, l.roomToFinish())
		unit := room
		if d.divisible > 0 {
			unit = min(l.roomForPiece(), room)
		}
		if room > l.tailRoom() || l.freeInUnits(unit) < ample {
			l.measure()
		}
		// One commit takes fewer syncs. But the cleaner may lack the room to empty a longer file.
		if l.obtainable() >= room+l.reserveSize() && room <= l.nominalReserve()/2 {
			unit = room
		}
		if l.freeInUnits(unit) < ample {
			freed, err := l.cleanStep(isUrgent)
			if err != nil {
				return err
			}
			if freed > 0 {
				continue
			}
		}
		if l.freeFor(d, unit) < room+d.mustStayFree(sixteenth) && (d.hasChanges || room > l.tailRoom()) {
			if d.growth > 0 && l.trim() {
				continue
			}
			return errReserveSpent
		}
		wasRefused := l.isRefused.Load()
		if err := l.fit(unit); !vfs.LacksSpace(err) || wasRefused {
			return err
		}
		l.isRefused.Store(true) // the file system has less than it reports
	}
}

var errReserveSpent = fmt.Errorf("%w: the reserve is exhausted", fault.ErrNoSpace)

// A SpaceWaiter is called when a write has failed with cause, a fault.ErrNoSpace. It repeats
// attempt until that returns anything else or the node stops, and returns the last result. attempt
// may call it again.
type SpaceWaiter func(cause error, attempt func() error) error

// retry runs a write, and repeats it while it lacks space. Each attempt must write all its data,
// because a failed sync may have discarded them.
func (l *Log) retry(attempt func() error) error {
	err := attempt()
	if vfs.LacksSpace(err) && l.releaseReserve() {
		if err = attempt(); vfs.LacksSpace(err) { // take it back before another program takes it
			l.isReleased.Store(false)
			l.growSpares(l.wantedSpares())
		}
	}
	return l.waitAfter(err, 0, attempt)
}

// waitAfter repeats a write of a size whose first attempt has returned err, while it lacks space.
func (l *Log) waitAfter(err error, size int64, attempt func() error) error {
	if !vfs.LacksSpace(err) || l.AwaitSpace == nil {
		return err
	}
	return l.AwaitSpace(l.adviseOnSpace(err, size), func() error { return l.adviseOnSpace(attempt(), size) })
}

// noSpace is a fault.ErrNoSpace that states how much to free.
type noSpace struct {
	cause  error
	needed int64
}

func (e *noSpace) Error() string {
	text := fmt.Sprintf("%v; free %d MiB on its volume, or enlarge the volume", e.cause, e.needed>>20+1)
	if errors.Is(e.cause, fault.ErrNoSpace) {
		return text
	}
	return fault.ErrNoSpace.Error() + ": " + text
}

func (e *noSpace) Unwrap() []error { return []error{fault.ErrNoSpace, e.cause} }

// adviseOnSpace turns an error of a full disk during a write of a size into a noSpace.
func (l *Log) adviseOnSpace(err error, size int64) error {
	if _, hasAdvice := errors.AsType[*noSpace](err); hasAdvice || !vfs.LacksSpace(err) {
		return err
	}
	return &noSpace{err, size + l.nominalReserve()}
}
