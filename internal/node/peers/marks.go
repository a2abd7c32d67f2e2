package peers

import "github.com/paxoskv/paxoskv/internal/paxos"

// A persistent member sends a paxos.Progress to every other member after each commit. This file
// limits their cost to at most one message in each frame that is written anyway.

// replaceMark overwrites the queued mark with a later one of the same member, which implies it, and
// reports whether there was one. The later mark keeps the earlier position, so it still precedes
// the replies of both commits. It is called with mu held.
func (o *outbox) replaceMark(env *paxos.Envelope) bool {
	if o.mark == 0 || o.queue[o.mark-1].From != env.From {
		return false
	}
	o.queue[o.mark-1] = *env
	return true
}

// addressMarks gives each mark the sender and receiver IDs of an adjacent message between the same
// two nodes, so that they share a frame. After a restart, the member ID of a node differs from the
// ID that its proposer uses. The receiver of a mark uses neither, because the mark names its member
// and incarnation.
func addressMarks(batch []paxos.Envelope) {
	for i := range batch {
		mark := &batch[i]
		if _, ok := mark.Body.(paxos.Progress); !ok {
			continue
		}
		for _, j := range [...]int{i + 1, i - 1} {
			if j >= 0 && j < len(batch) && batch[j].From.Name == mark.From.Name && batch[j].To.Name == mark.To.Name {
				mark.From, mark.To = batch[j].From, batch[j].To
				break
			}
		}
	}
}
