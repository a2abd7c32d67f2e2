package doctor

import "github.com/paxoskv/paxoskv/internal/base/status"

// RejectedMessages is the problem of a kind whose entities have rejected messages.
const RejectedMessages Problem = "rejected_messages"

// checkRejected reports the kinds that have rejected messages. Their senders' changes have
// committed, so an operator may have to retry them before they expire.
func checkRejected(r *status.Report) (found []WorkFinding) {
	for _, g := range r.Usage.Rejected {
		kind := g.Name
		if kind == "" {
			kind = "further kinds"
		}
		w := newWorkFinding(RejectedMessages, g.Name, "messages to "+kind+" were rejected", "List them with "+
			entityCommand(g.Name, "--rejected")+", and retry or drop them; see "+entityProblems+"#rejected-messages")
		w.Count = g.Keys
		found = append(found, w)
	}
	return found
}
