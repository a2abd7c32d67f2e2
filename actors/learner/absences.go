package learner

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// absenceBytes is the size that is charged for each key of watch_absence, in addition to the key
// itself. It approximates the state of the key in the store.
const absenceBytes = 900

func absenceWeight(keys []paxos.Key) (bytes int) {
	for _, key := range keys {
		bytes += absenceBytes + len(key)
	}
	return bytes
}

// watchAbsence adds all keys to the set of a process, or none.
func (st *state) watchAbsence(r request.WatchAbsence, encoding request.Encoding) (err error) {
	keys := make([]paxos.Key, len(r.Keys))
	for i, key := range r.Keys {
		keys[i], err = st.bucket.Key(key)
		if err != nil {
			return err
		}
	}
	s, err := st.absencesOf(r, encoding)
	if err != nil {
		return err
	}
	d, weight := st.bucket.Store().Driver, absenceWeight(keys)
	if !st.budget.absences.Charge(weight, d.Limits().Subscriptions) {
		return d.Busy()
	}
	st.budget.absences.Refund(weight - absenceWeight(s.absences.Add(keys)))
	return nil
}

// absencesOf returns the subscription that has the set of a process, and starts it if necessary.
func (st *state) absencesOf(r request.WatchAbsence, encoding request.Encoding) (*subscription, error) {
	if w := st.watchers[r.PID]; w != nil && len(w.subscriptions[absentKeys]) > 0 {
		if s := w.subscriptions[absentKeys][paxos.Rev{}]; !s.hasEnded.Load() {
			return s, nil
		}
	}
	s, err := st.admit(&subscription{bucket: st.bucket, pid: r.PID, encoding: encoding, subject: absentKeys})
	if err != nil {
		return nil, err
	}
	s.absences = bucket.WatchAbsences(st.bucket)
	budget := st.budget
	st.start(s, func(ctx context.Context) { s.forwardAbsences(ctx, budget) })
	return s, nil
}

// forwardAbsences is forwardEvents for a set of keys.
func (s *subscription) forwardAbsences(ctx context.Context, b *budget) {
	for !s.unreachable {
		keys, err := s.absences.Next(ctx)
		weight := absenceWeight(keys)
		isSent := err == nil && s.deliver(ctx, request.AbsentMessage(s.bucket.Name(), keys, s.encoding), weight)
		b.absences.Refund(weight)
		if !isSent {
			break
		}
	}
	s.hasEnded.Store(true)
	b.absences.Refund(absenceWeight(s.absences.Close()))
	if !s.unreachable {
		s.sendLast(request.ClosedMessage(s.bucket.Name()))
	}
}
