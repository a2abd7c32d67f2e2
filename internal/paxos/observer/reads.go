package observer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// minSurveyedReads is the number of reads from which the feeds share a survey, as they do for a new
// subscriber. Fewer usually follow changes that are still in flight, on which a quorum may not
// agree.
const minSurveyedReads = 8

// SplitReads separates the reads of an output into those that start as gets, and those that share a
// survey. A holder's read never waits for a survey.
func SplitReads(rs []paxos.Read) (single, shared []paxos.Read) {
	if len(rs) < minSurveyedReads {
		return rs, nil
	}
	for _, r := range rs {
		if confirm.OwnsRead(r) {
			single = append(single, r)
		} else {
			shared = append(shared, r)
		}
	}
	return single, shared
}

// OnSurveyResults is OnReadResult for reads that have shared a survey. It returns the reads whose
// results are zero, which need a get.
func (in Inputs) OnSurveyResults(now int64, rs []paxos.Read, results []paxos.Result, out *paxos.Output) (undecided []paxos.Read) {
	in.o.node.Watch(now, out, func(out *paxos.Output) {
		for i, r := range rs {
			if results[i].Kind == 0 {
				undecided = append(undecided, r)
			} else {
				in.o.onReadResult(r, results[i], true, out)
			}
		}
	})
	return undecided
}
