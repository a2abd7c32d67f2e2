package coord

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A client cannot cancel a lock request in a node that does not respond, and its session outlives
// the lock. So an unlock first writes an internal key for the session and the lock, the unlock
// record, and a request fails if that has changed since it arrived. "Conditional puts" in
// docs/internals/protocol.md has the argument.

const (
	// unlockRetention is the TTL of an unlock record. It exceeds the duration of any lock request.
	unlockRetention = 2 * time.Minute
	// clockSlack is the error that is assumed in the time of an unlock.
	clockSlack = 250 * time.Millisecond
)

var errUnlockedSince = fmt.Errorf("%w: the request may be older than the session's last unlock of the key; "+
	"repeat it only if you still need the lock", status.ErrBusy)

// unlockRecord returns the query for an unlock record.
func unlockRecord(session string, lock paxos.Key) bucket.Query {
	return bucket.Query{Key: bucket.OwnKey("unlock", recordName(session, lock))}
}

// recordName names the records of a session and a lock. The hash keeps it within the limit on keys.
func recordName(session string, lock paxos.Key) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%s", session, lock))
	return string(sum[:16])
}

// recordUnlock fails the session's running requests for a lock. Its error is never indeterminate,
// because the lock has not changed.
func recordUnlock(ctx context.Context, s *bucket.Store, session string, lock paxos.Key) error {
	q := unlockRecord(session, lock)
	q.Value = true
	q.Expire(bucket.After(unlockRetention))
	for {
		_, _, err := bucket.Set(ctx, s.Own(), q, bucket.Condition{})
		if err != status.ErrIndeterminate { // which means overtaken, and not canceled
			return s.WithoutIndeterminate(err)
		}
	}
}

// An unlockCheck detects the unlocks that follow the arrival of one lock request.
type unlockCheck struct {
	store  *bucket.Store
	record bucket.Query
	// arrived is when the node read the request, and pause is the node's pause just before that.
	arrived time.Time
	pause   clocks.Pause
	// first is the rev that the first read has found, once isRead is set.
	first  paxos.Rev
	isRead bool
}

// evaluate returns errUnlockedSince if the result of a read of the record shows such an unlock.
func (c *unlockCheck) evaluate(ctx context.Context, record bucket.Answer, err error) error {
	isFirst := !c.isRead
	if isFirst {
		c.first, c.isRead = record.Rev, true
	}
	switch {
	case c.mayOutlastRecord():
		return errUnlockedSince
	case errors.Is(err, status.ErrNotFound):
		return nil
	case err != nil:
		return err
	case isFirst:
		return c.compareTimes(ctx, record)
	case record.Rev != c.first:
		return errUnlockedSince
	}
	return nil
}

// mayOutlastRecord reports whether the record of an unlock after the request may have expired.
func (c *unlockCheck) mayOutlastRecord() bool {
	return time.Since(c.arrived.Round(0))+c.pause.To.Sub(c.pause.From) >= unlockRetention
}

// compareTimes evaluates a first read that a partition or a pause may have delayed. Only the time
// then shows whether the unlock has preceded the request.
func (c *unlockCheck) compareTimes(ctx context.Context, record bucket.Answer) error {
	wasSlow := time.Since(c.arrived) > clockSlack
	wasPaused := c.pause != (clocks.Pause{}) && record.Rev.Proposer.Name != c.store.Name()
	if !wasSlow && !wasPaused {
		return nil
	}
	expiry, err := c.store.LocalTime(ctx, paxos.Deadline(record.Ties))
	if err != nil {
		return err
	}
	unlocked := expiry.Add(-unlockRetention)
	isBetween := func(from, to time.Time) bool { return unlocked.After(from) && unlocked.Before(to) }
	if wasSlow && isBetween(c.arrived.Add(clockSlack), time.Now().Add(clockSlack)) ||
		wasPaused && isBetween(c.pause.From, c.pause.To.Add(clockSlack)) {
		return errUnlockedSince
	}
	return nil
}
