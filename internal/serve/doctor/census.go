package doctor

import (
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// What the doctor knows about entities comes from the census of one member. A member counts its
// keys only while reports are requested, so its first report has an old census or none.

const (
	// maxRestWait is how long the doctor waits for a member to begin its next census. A small store
	// rests for less.
	maxRestWait = 2 * time.Second
	// maxCensusAge exceeds the longest rest between two censuses of a member that gets requests.
	maxCensusAge = 15 * time.Second
)

// AwaitsCensus reports whether the census of a member precedes a probe that has run for elapsed,
// and a newer one is worth the wait.
func AwaitsCensus(r *status.Report, elapsed time.Duration) bool {
	precedesProbe := r.Usage.Age > elapsed.Milliseconds()
	return hasOldCensus(r) || precedesProbe && (r.Counting || elapsed < maxRestWait)
}

// hasOldCensus reports whether a member has yet to finish a recent census.
func hasOldCensus(r *status.Report) bool {
	reportsUsage := len(r.OwnSettings) > 0 // release 0.6 has added both
	return r.Member() && r.Failed == "" && reportsUsage && (!r.Usage.Counted || r.Usage.Age > maxCensusAge.Milliseconds())
}

// EntityReport returns the report that describes the entities and singletons of the largest cluster
// best, or nil if no member has sent one. Of equal reports it returns the first, so that the status
// page does not alternate between them.
func (f Facts) EntityReport() (best *status.Report) {
	for _, n := range f.largestCluster() {
		if r := n.Report; r.Member() && (best == nil || censusRank(r) > censusRank(best)) {
			best = r
		}
	}
	return best
}

// censusRank rates the census in a member's report.
func censusRank(r *status.Report) (rank int) {
	inOrderOfImportance := []bool{r.Quorum && r.Voting, r.Usage.Counted, !hasOldCensus(r), r.DescribesWork, !r.LacksData(),
		len(r.FailingSingletons) > 0} // a member of release 0.7 reports none
	for _, holds := range inOrderOfImportance {
		rank *= 2
		if holds {
			rank++
		}
	}
	return rank
}

// describeOldCensus returns the line for a cluster without a recent census, or "".
func describeOldCensus(f Facts) string {
	r := f.EntityReport()
	if r == nil || !hasOldCensus(r) {
		return ""
	}
	state := "not checked"
	if r.Usage.Counted {
		state = fmt.Sprintf("as of %s ago", formatAge(time.Duration(r.Usage.Age)*time.Millisecond))
	}
	return "alarms and messages: " + state + ", because the members are still counting their keys; repeat the command, or raise --patience"
}
