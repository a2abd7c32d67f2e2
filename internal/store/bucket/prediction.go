package bucket

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A TTL counts from fresh samples of the members' clocks, which a client that renews every few
// seconds would wait for every time. So a renewal predicts its deadline from the older samples,
// reads the clocks during its swap, and checks the prediction before it returns.

// predictionMargin is added to a prediction, so that the jitter of the samples seldom costs a swap.
const predictionMargin = 20 * time.Millisecond

// A prediction is the deadline to which a TTL is likely to resolve at the local time made.
type prediction struct {
	deadline paxos.Tie
	made     time.Time
}

func (p prediction) isZero() bool { return p.made.IsZero() }

// predictDeadline returns a prediction for the renewal of cur, or zero if resolveTTL must decide.
// A deadline never moves back, so the prediction must be within a TTL of the current one: samples
// from before the clocks were set back would otherwise keep the entry for as long as their error.
func predictDeadline(s *Store, requested paxos.Tie, cur *paxos.Entry) prediction {
	if !IsTTL(requested) || CheckTTL(requested) != nil || !s.Driver.Serves() {
		return prediction{}
	}
	made := time.Now()
	now, ok := s.Driver.Clocks.Predict()
	old, next := paxos.Deadline(cur.Ties), now.Add(predictionMargin).UnixMilli()+requested.Deadline
	if !ok || now.UnixMilli() >= old || next <= old {
		return prediction{}
	}
	return prediction{paxos.Tie{Kind: paxos.TieTime, Deadline: next}, made}
}

// suffices reports whether, by fresh samples, the deadline is at least the TTL after the
// prediction.
func (p prediction) suffices(ctx context.Context, s *Store, ttl paxos.Tie, policy driver.WithoutQuorum) (bool, error) {
	elapsed := time.Since(p.made)
	now, err := s.quorumNow(ctx, policy)
	return now.Add(-elapsed).UnixMilli()+ttl.Deadline < p.deadline.Deadline, err
}
