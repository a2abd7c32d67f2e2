package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// A fast quorum is larger than a quorum if Q is above 2. Waiting for it pays only if its members
// are prompt: their replies arrive before an ordinary round would finish. The base RTT shows which
// members are too far away. The smoothed RTT shows those that have become slow under load, but
// needs a wider margin, or every stall would disable the fast path.

// baseTolerance is the resolution of a base RTT, in microseconds.
const baseTolerance = paxos.Micro

// markPrompt derives from the estimates which members are prompt.
func (x *rttEstimator) markPrompt() {
	if x.need < 2 {
		return
	}
	base, smoothed := 2*x.quorumBaseRTT()+baseTolerance, x.quorum.rtt+x.patience()
	for i := range x.members {
		t := &x.members[i]
		t.prompt = t.up && !t.silent && t.base.value <= base && t.mean/paxos.Micro <= smoothed
	}
}

// promptMembers returns the number of other members that are prompt, without those for which except
// is true. except may be nil.
func (x *rttEstimator) promptMembers(except func(paxos.NodeID) bool) (n int) {
	for i := range x.members {
		if t := &x.members[i]; t.prompt && (except == nil || !except(t.id)) {
			n++
		}
	}
	return n
}

// markSilent records that a round has waited in vain for the members for which replied is false.
// Each is not prompt until its next reply.
func (x *rttEstimator) markSilent(replied func(paxos.NodeID) bool) {
	for i := range x.members {
		t := &x.members[i]
		t.silent = t.silent || !replied(t.id)
	}
	x.markPrompt()
}
