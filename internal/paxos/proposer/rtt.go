package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxRTT is the longest round trip that is sampled, in milliseconds. After that the request or
	// its reply counts as lost.
	maxRTT = 3000
	// rttTolerance is how much slower a member may be and still count as equally near, in
	// milliseconds. The first timeout of a request must cover all such members, because the second
	// comes much later.
	rttTolerance = 2
)

// rttEstimator estimates the round-trip time to each other member, including its disk writes. It
// samples one request per member at a time. A resent request is not sampled, because its reply is
// ambiguous (Karn's algorithm) [RFC 6298, section 3].
type rttEstimator struct {
	members []memberRTT
	// need is the number of other members in a quorum, which includes this node if it is a member.
	need int
	// sampledAt is when startSample last selected requests.
	sampledAt int64
	// quorum is the latency of a request that needs a quorum, and all of one that needs every
	// reachable member.
	quorum, all latency
	// minSlack is the minimum margin for a reply, in milliseconds: see paxos.Delays.RelayAfter.
	minSlack int64
	// minPatience is the minimum margin of patience, in milliseconds: see paxos.Delays.Rest.
	minPatience int64
	// nearest lists the members that a get queries first. choice is the offset at which choose
	// starts, which breaks ties between equally near members.
	nearest []paxos.NodeID
	choice  int
}

// memberRTT is the round-trip estimate for one member. Durations are in microseconds, and points in
// time in monotonic milliseconds.
type memberRTT struct {
	id paxos.NodeID
	up bool
	// round is the round number of the request being sampled, or 0. It was sent at sentAt.
	round     uint64
	sentAt    int64
	measured  bool
	mean      int64
	deviation int64
	base      baseRTT
	// lastArrival is when a message last arrived over the direct connection.
	lastArrival int64
	// minTimeout is the lower bound for the next timeout, after a reply was late.
	minTimeout int64
	// prompt and silent are for fast quorums: see prompt.go.
	prompt, silent bool
}

// latency is an expected round-trip time and the margin to allow on top of it, in milliseconds.
type latency struct{ rtt, slack int64 }

// follow switches to the members of a new configuration, and keeps the estimates of those that
// remain.
func (x *rttEstimator) follow(others []paxos.NodeID, need int) {
	old := x.members
	x.need = need
	x.members = make([]memberRTT, len(others))
	for i, id := range others {
		x.members[i].id = id
		for _, t := range old {
			if t.id.Name == id.Name {
				x.members[i] = t
				x.members[i].id, x.members[i].round, x.members[i].base.round = id, 0, 0
			}
		}
	}
}

// connect sets the reachable members. Only their estimates count.
func (x *rttEstimator) connect(up []paxos.NodeID) {
	for i := range x.members {
		x.members[i].up = slices.Contains(up, x.members[i].id)
	}
	x.recompute()
}

// startSample starts timing a request for each recipient that has no sample in flight, at most once
// per millisecond.
func (x *rttEstimator) startSample(now int64, round uint64, isAccept bool, to []paxos.NodeID) {
	if now == x.sampledAt {
		return
	}
	x.sampledAt = now
	for i := range x.members {
		t := &x.members[i]
		if !slices.Contains(to, t.id) {
			continue
		}
		if t.round == 0 || now-t.sentAt > maxRTT {
			t.round, t.sentAt = round, now
		}
		t.base.onRequest(now, round, isAccept)
	}
}

// seemsUnresponsive reports whether the direct connection to n may have failed: a reply has been
// outstanding for longer than usual, and nothing has arrived except what may have been in flight.
// After several resends, arrivals are ignored, because the connection may work in only one
// direction.
func (x *rttEstimator) seemsUnresponsive(now, since int64, n paxos.NodeID, resends int) bool {
	i := slices.IndexFunc(x.members, func(t memberRTT) bool { return t.id == n })
	if i < 0 {
		return false
	}
	timeout := x.members[i].timeout(x.minSlack)
	if !x.members[i].measured {
		for _, t := range x.members {
			timeout = max(timeout, t.timeout(x.minSlack)) // it may be as slow as the others
		}
	}
	return now-since >= timeout && (now-x.members[i].lastArrival >= timeout-x.minSlack/3 || resends > 3)
}

// timeout returns the time within which nearly all replies arrive, in milliseconds, with a margin
// of at least minSlack. Unanswered requests do not affect it.
func (t *memberRTT) timeout(minSlack int64) int64 {
	return t.mean/paxos.Micro + max(minSlack, 4*t.deviation/paxos.Micro)
}

// onResend discards the samples of a request that is about to be resent, and doubles the timeout of
// the next request.
func (x *rttEstimator) onResend(now int64, round uint64) {
	for i := range x.members {
		if t := &x.members[i]; t.round == round {
			t.round, t.minTimeout = 0, min(2*(now-t.sentAt), maxRTT)*paxos.Micro
			x.recompute()
		}
	}
}

// onArrival records a message from a node. If it is the reply to the sampled request, it updates
// the estimate [RFC 6298, section 2].
func (x *rttEstimator) onArrival(now int64, from paxos.NodeID, m paxos.Body, direct, loaded bool) {
	round := roundOf(m)
	for i := range x.members {
		t := &x.members[i]
		if t.id.Name != from.Name {
			continue
		}
		if direct {
			t.lastArrival = now
		}
		if round == 0 || t.id != from {
			return
		}
		if t.silent {
			t.silent = false
			x.markPrompt()
		}
		if t.base.round == round {
			t.base.onReply(now, m, loaded)
		}
		if t.round != round {
			return
		}
		if now-t.sentAt > maxRTT {
			t.round = 0 // the member may have been suspended
			return
		}
		took := (now - t.sentAt) * paxos.Micro
		if t.measured {
			t.deviation += (max(took-t.mean, t.mean-took) - t.deviation) / 4
			t.mean += (took - t.mean) / 8
		} else {
			t.measured, t.mean, t.deviation = true, took, took/2
		}
		t.round, t.minTimeout = 0, 0
		x.recompute()
		return
	}
}

// recompute derives quorum, all, nearest and the prompt members from the members' estimates.
func (x *rttEstimator) recompute() {
	latencies := make([]latency, 0, 8)
	for i := range x.members {
		if t := &x.members[i]; t.up {
			slack := max(4*t.deviation, t.minTimeout-t.mean)
			latencies = append(latencies, latency{rtt: t.mean / paxos.Micro, slack: (slack + paxos.Micro - 1) / paxos.Micro})
		}
	}
	x.quorum, x.all = latency{}, latency{}
	if len(latencies) > 0 {
		slices.SortFunc(latencies, func(a, b latency) int { return int(a.rtt + a.slack - b.rtt - b.slack) })
		x.quorum, x.all = latencies[min(max(x.need, 1), len(latencies))-1], latencies[len(latencies)-1]
		near := x.quorum.rtt
		for _, p := range latencies {
			if p.rtt <= near+rttTolerance {
				x.quorum.rtt = max(x.quorum.rtt, p.rtt)
			}
		}
	}
	x.choose()
	x.markPrompt()
}

// of returns a member's mean round-trip time in microseconds, or 0 if it has not been measured.
func (x *rttEstimator) of(name string) int64 {
	for i := range x.members {
		if t := &x.members[i]; t.id.Name == name && t.measured {
			return max(t.mean, 1)
		}
	}
	return 0
}

// roundOf returns the round number of the request that b replies to, or 0.
func roundOf(b paxos.Body) uint64 {
	switch m := b.(type) {
	case paxos.Accepted:
		return m.Ballot.Counter
	case paxos.Answer:
		return m.Round
	case paxos.Promise:
		return m.Ballot.Counter
	case paxos.Nack:
		return m.Ballot.Counter
	case paxos.Inspected:
		return m.Round
	case paxos.Surveyed:
		return m.Round
	}
	return 0
}
