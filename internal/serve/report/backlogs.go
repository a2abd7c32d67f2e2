package report

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxInspectionTime limits how long a census waits for the disk to read the values of messages,
	// and again for those of hints.
	maxInspectionTime = 5 * time.Second
	// maxIDBytes and maxErrorBytes limit the excerpts in a status.WorkItem, including their
	// escapes.
	maxIDBytes, maxErrorBytes = 128, 256
)

// backlogs is what a census has found about messages or about alarms. Times are Unix milliseconds.
type backlogs struct {
	kinds []backlog
	waits waits
	// If hasWork is set, the result is outdated from changesAt even without a write, as when a
	// timer becomes due.
	hasWork   bool
	changesAt int64
}

// backlog is a status.Backlog with times instead of ages.
type backlog struct {
	status.Backlog
	dueSince, failingSince int64
}

func newBacklog(kind string) backlog {
	return backlog{Backlog: status.Backlog{Kind: status.Printable(kind)}, dueSince: never, failingSince: never}
}

// addFailure records the time of failing work, and makes it the example unless that is as good.
func (b *backlog) addFailure(id string, f entitykey.Failure, dueAt int64) {
	b.failingSince = min(b.failingSince, dueAt)
	item := workItem(id, f)
	if isBetterExample(item, b.Failed) {
		b.Failed = item
	}
}

// isBetterExample prefers work that keeps failing, and then work with an error. It is a total order
// that further failures do not change, so that successive reports have the same example.
func isBetterExample(a, b status.WorkItem) bool {
	x, y := min(a.Failures, status.PersistentFailures), min(b.Failures, status.PersistentFailures)
	switch {
	case b.ID == "":
		return true
	case x != y:
		return x > y
	case (a.Error == "") != (b.Error == ""):
		return a.Error != ""
	}
	return a.ID < b.ID
}

func workItem(id string, f entitykey.Failure) status.WorkItem {
	item := status.WorkItem{ID: status.Excerpt(id, maxIDBytes), Failures: f.Failures, FailedAt: f.FailedAt}
	item.Node, _ = Truncate(status.OneLine(f.Node))
	if f.Error != "" {
		item.Error = status.Excerpt(f.Error, maxErrorBytes)
	}
	return item
}

// hasChanged reports whether a new census would have another result even without a write.
func (all backlogs) hasChanged(now time.Time) bool {
	return all.hasWork && now.UnixMilli() >= all.changesAt
}

// at returns the backlogs with their ages at a time at which the work was still pending.
func (all backlogs) at(now int64) (kinds []status.Backlog) {
	for _, b := range all.kinds {
		b.DueAge, b.FailingAge = max(now-b.dueSince, 0), max(now-b.failingSince, 0)
		kinds = append(kinds, b.Backlog)
	}
	return kinds
}

// peekPosition splits the key of a message or a hint after its tag, or returns a nil position. It
// decodes no term, because a census calls it under the lock of the state machine.
func peekPosition(key term.Raw, positionBytes int) (kind, position, encodedID []byte) {
	const binaryHeader = 5 // the bytes of the tag and the length field
	_, rest := firstSegment(key)
	kind, _, rest = termfmt.LeadingAtom(rest)
	if kind == nil || len(rest) < binaryHeader+positionBytes ||
		rest[0] != termfmt.TagBinary || binary.BigEndian.Uint32(rest[1:]) != uint32(positionBytes) {
		return nil, nil, nil
	}
	rest = rest[binaryHeader:]
	return kind, rest[:positionBytes], rest[positionBytes:]
}

// replica reads the default bucket in a member's acceptor.
type replica interface {
	has(key any) bool
	// value returns nil if the key is absent, is in a transaction, or cannot be read in time.
	value(key any) term.Raw
	// cachedValue also returns nil if the value is only on the disk.
	cachedValue(key any) term.Raw
}

// finishCount ends a count with the values in the local acceptor.
func finishCount(finish func(replica) backlogs, s *bucket.Store) backlogs {
	b := s.Started(bucket.DefaultBucket)
	if b == nil {
		return backlogs{}
	}
	ctx, cancel := context.WithTimeout(s.Driver.Context(), maxInspectionTime)
	defer cancel()
	return finish(localReplica{ctx, b})
}

// localReplica implements replica.
type localReplica struct {
	ctx    context.Context
	bucket *bucket.Bucket
}

func (r localReplica) entry(k any) (e *paxos.Entry) {
	if key, err := r.bucket.Key(k); err == nil {
		r.bucket.Store().Driver.View(func(v machine.View) { e = v.Entry(key) })
	}
	return e
}

func (r localReplica) has(key any) bool { return r.entry(key).Live() }

func (r localReplica) value(key any) term.Raw {
	if e := r.bucket.Replica(r.ctx, key); e != nil {
		return term.Raw(e.Value)
	}
	return nil
}

func (r localReplica) cachedValue(key any) term.Raw {
	if e := r.entry(key); e.Live() && !e.IsStub() && !e.IsIntent() {
		return term.Raw(e.Value)
	}
	return nil
}
