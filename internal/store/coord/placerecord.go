package coord

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// The wait of an HTTP request is limited, and its client may repeat it on any node. So a request
// that leaves the queue without the lock stores its timestamp in an internal key, the place record,
// and the session's next request resumes it. A lost record changes only the order of the waiters.

const (
	// placeRetention is the TTL of a place record.
	placeRetention = 10 * time.Second
	// placeTimeout bounds the write of a place record, which delays the response.
	placeTimeout = time.Second
)

// place is the value of a place record.
type place struct {
	Timestamp uint64 `etf:"ticket"` // the name in the records of released nodes
	// Unlock is the counter of the session's unlock record at that time, or 0. A later unlock shows
	// that the session has used the place.
	Unlock uint64 `etf:"unlock"`
}

// placeRecord returns the query for the place record of the request's session and lock.
func (r *LockRequest) placeRecord() bucket.Query {
	return bucket.Query{Key: bucket.OwnKey("place", recordName(r.lock.Session, r.key))}
}

// keepPlace writes the place record.
func (r *LockRequest) keepPlace(ctx context.Context, timestamp uint64) {
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()
	q := r.placeRecord()
	q.Value = place{Timestamp: timestamp, Unlock: r.unlocks.first.Counter}
	q.Expire(bucket.After(placeRetention))
	_, _, _ = bucket.Set(ctx, r.lock.Bucket.Store().Own(), q, bucket.Condition{}) // see above
}

// awaitPlace returns the timestamp that a read of the place record finds, or 0. The request must
// have read its unlock record.
func (r *LockRequest) awaitPlace(ctx context.Context, read *bucket.PendingRead) uint64 {
	var kept place
	record, err := read.Wait(ctx)
	if err != nil || term.DecodeInto(term.Raw(record.Value), &kept) != nil {
		return 0
	}
	if r.unlocks.first.Counter > kept.Unlock {
		return 0
	}
	return kept.Timestamp
}
