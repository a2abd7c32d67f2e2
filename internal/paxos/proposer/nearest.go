package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Messages are the main cost of a get. So a get first queries only as many members as a quorum
// needs, the nearest ones. It queries the rest if the replies disagree or one is late.

// choose selects the members that a get queries first. To spread the load, each node prefers a
// different one of the equally near members, and it rotates after a selection has failed.
func (x *rttEstimator) choose() {
	x.nearest = x.nearest[:0]
	for len(x.nearest) < x.need {
		var best *memberRTT
		for i := range x.members {
			t := &x.members[(x.choice+i)%len(x.members)]
			if t.up && !slices.Contains(x.nearest, t.id) && (best == nil || t.distance() < best.distance()) {
				best = t
			}
		}
		if best == nil {
			return
		}
		x.nearest = append(x.nearest, best.id)
	}
}

// distance returns the round-trip time in whole milliseconds. Smaller differences are noise.
func (t *memberRTT) distance() int64 { return max(t.mean, t.minTimeout) / paxos.Micro }

// firstTargets returns the members that a get queries first: the nearest ones, or all if no smaller
// set makes a quorum.
func (p *Proposer) firstTargets(o *op, round uint64, all []paxos.NodeID) []paxos.NodeID {
	some := p.rtt.nearest
	if len(some) < p.rtt.need || len(some) >= len(all) {
		return all
	}
	o.read.choice = p.rtt.choice
	p.hopeful.Push(requestRef{at: p.monotonic, op: o, round: round})
	return some
}

// rotate prefers another of the equally near members, unless that was done since choice was
// current.
func (x *rttEstimator) rotate(choice int) {
	if choice == x.choice {
		x.choice++
		x.choose()
	}
}

// queryRest sends the request of a get or a survey to the remaining members, if it went to a
// subset.
func (p *Proposer) queryRest(o *op, out *paxos.Output) {
	if o.read.choice == 0 {
		return
	}
	p.rtt.rotate(o.read.choice)
	o.read.choice, o.since = 0, p.monotonic // the timeout of the remaining members starts now
	p.sendMessage(o, out, o.unanswered()...)
}
