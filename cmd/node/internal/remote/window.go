package remote

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

const (
	// maxSampleAge is how long a sample of a node's ballot clock is used. It bounds the effect of
	// clock drift.
	maxSampleAge = 30 * time.Second
	// maxWindow limits how far a retry moves the cluster's ballots ahead of the wall clock.
	maxWindow = 10 * time.Second
	// minWindow is the smallest window, in counters. It applies while a node's counter is ahead of
	// its clock.
	minWindow = 1_000_000
)

// ballotSample is a node's reply to ballot_clock. Nodes of releases 0.1 and 0.2 do not support it.
type ballotSample struct {
	request.BallotTime
	supported bool
	taken     time.Time
}

// window returns the ballot window for an attempt of a put on node. The window starts no lower than
// the counter above, and its length follows the deadline of ctx. It is the zero Window if the node
// does not support windows. See "Retries" in docs/internals/protocol.md.
func (c *Cluster) window(ctx context.Context, node string, above uint64) (paxos.Window, error) {
	cached, _ := c.samples.Load(node)
	s, ok := cached.(ballotSample)
	if !ok || time.Since(s.taken) > maxSampleAge {
		call := request.BallotClockCall()
		received, err := c.exchange(ctx, node, call)
		if err != nil {
			return paxos.Window{}, err
		}
		sample, err := request.BallotTimeOf(c.read(call, received.Term))
		if reason := request.ReasonOf(err); reason == "busy" || reason == "closed" {
			return paxos.Window{}, err
		}
		s = ballotSample{sample, err == nil, received.Came}
		c.samples.Store(node, s)
	}
	if !s.supported {
		return paxos.Window{}, nil
	}
	deadline, _ := ctx.Deadline()
	clock := s.Micros + time.Since(s.taken).Microseconds()
	from := max(s.Counter, clock, int64(above))
	to := max(clock+min(time.Until(deadline), maxWindow).Microseconds(), from+minWindow)
	return paxos.Window{From: uint64(from), To: uint64(to)}, nil
}
