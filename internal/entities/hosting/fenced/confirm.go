package fenced

import (
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A record is confirmed since a moment if a claim, a save or a linearizable read that began later
// has found the instance's rev.

// Moment orders the events of this program. Unlike two readings of a clock, no two are equal.
type Moment uint64

var lastMoment atomic.Uint64

// Now returns a Moment that is later than all previous ones.
func Now() Moment { return Moment(lastMoment.Add(1)) }

// MaxConfirmed is the highest number of records for ConfirmAll.
const MaxConfirmed = bucket.MaxRevs

// evidence is a rev of the instance that the record has had after a moment.
type evidence struct {
	rev   paxos.Rev
	after Moment
}

// IsConfirmedSince reports whether the instance has owned the record after a moment. It
// does not wait for a store operation.
func (r *Record) IsConfirmedSince(t Moment) bool {
	e := r.current.Load()
	return e != nil && e.after > t
}

// ConfirmSince returns nil once IsConfirmedSince holds. It waits for a save in progress, and then
// reads the record if necessary.
func (r *Record) ConfirmSince(t Moment) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.IsConfirmedSince(t) {
		return nil
	}
	return r.confirm()
}

// Confirm returns nil if a linearizable read shows that nothing else has changed the record.
func (r *Record) Confirm() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.confirm()
}

// confirm is called with mu held.
func (r *Record) confirm() error {
	found, err := r.records.readRevs([]*Record{r})
	if err != nil {
		return err
	}
	if found[0].rev != r.rev {
		return status.ErrChanged
	}
	r.current.Store(&found[0])
	return nil
}

// ConfirmAll confirms some claimed records with one survey, without waiting for their saves. A
// record stays unconfirmed after an error, or if it has another rev, which a save in progress may
// have written. ConfirmSince decides those.
func (rs *Records) ConfirmAll(records []*Record) {
	found, _ := rs.readRevs(records) // ConfirmSince returns the error
	for i := range found {
		current := &records[i].current
		if known := current.Load(); known.rev == found[i].rev && known.after < found[i].after {
			current.CompareAndSwap(known, &found[i]) // it fails after a save, whose rev is the later one
		}
	}
}

// readRevs returns the rev of each record, with the moment at which the read has begun.
func (rs *Records) readRevs(records []*Record) (found []evidence, _ error) {
	keys := make([]etf.Term, len(records))
	for i, r := range records {
		keys[i] = rs.key(r.id)
	}
	_, _, err := rs.retry(func() (bucket.Answer, error) {
		begunAt := Now()
		revs, err := rs.store.revs(rs.ctx, keys)
		for _, rev := range revs {
			found = append(found, evidence{rev, begunAt})
		}
		return bucket.Answer{}, err
	})
	return found, err
}
