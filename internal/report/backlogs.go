package report

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// maxInspectionTime limits how long a census waits for the disk to read the values of messages.
const maxInspectionTime = 5 * time.Second

// backlogs is what a census has found about messages. Times are Unix milliseconds.
type backlogs struct {
	kinds []backlog
	waits waits
	// countedAt is the start of the census. From changesAt, the result is outdated even without a
	// write, as when a timer becomes due.
	countedAt, changesAt int64
}

// backlog is a status.Backlog with times instead of ages.
type backlog struct {
	status.Backlog
	dueSince, failingSince int64
}

// hasChanged reports whether a new census would have another result even without a write.
func (all backlogs) hasChanged(now time.Time) bool {
	return len(all.kinds) > 0 && now.UnixMilli() >= all.changesAt
}

// at returns the backlogs with their ages at a time at which the messages were still pending.
func (all backlogs) at(now int64) (kinds []status.Backlog) {
	for _, b := range all.kinds {
		b.DueAge, b.FailingAge = max(now-b.dueSince, 0), max(now-b.failingSince, 0)
		kinds = append(kinds, b.Backlog)
	}
	return kinds
}

// finishCount ends a count with the values in the local acceptor.
func finishCount(c *messageCount, s *bucket.Store) backlogs {
	b := s.Started(bucket.DefaultBucket)
	if len(c.kinds) == 0 || b == nil {
		return backlogs{}
	}
	ctx, cancel := context.WithTimeout(s.Driver.Context(), maxInspectionTime)
	defer cancel()
	return c.finish(localReplica{ctx, b})
}

// localReplica implements replica.
type localReplica struct {
	ctx    context.Context
	bucket *bucket.Bucket
}

func (r localReplica) has(t entitykey.Ticket) (isLive bool) {
	if key, err := r.bucket.Key(t.Key()); err == nil {
		r.bucket.Store().Driver.View(func(v machine.View) { isLive = v.Entry(key).Live() })
	}
	return isLive
}

func (r localReplica) value(t entitykey.Ticket) term.Raw {
	if e := r.bucket.Replica(r.ctx, t.Key()); e != nil {
		return term.Raw(e.Value)
	}
	return nil
}
