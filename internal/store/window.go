package store

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// BallotClock returns what a client needs to choose the paxos.Window of a put on this node: the
// highest ballot counter so far, and the time of day in microseconds. The next ballot is at or
// above both.
func (s *Store) BallotClock() (counter uint64, micros int64) {
	s.View(func(v machine.View) { counter = v.Counter() })
	return counter, time.UnixMilli(now()).UnixMicro()
}

// PutOutcome is Outcome for the put r, which may be a later attempt of a client.
func PutOutcome(r *paxos.Request, result paxos.Result, err error) (Answer, error) {
	if err == nil && result.Kind == paxos.Indeterminate && !r.Earlier.IsZero() {
		return Answer{}, status.ErrUndecidable
	}
	a, err := Outcome(result, err)
	a.Ambiguous = err == nil && !a.Created && r.Earlier.Contains(a.Rev) && a.Value == r.Value
	return a, err
}
