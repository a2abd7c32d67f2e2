package doctor

import (
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// LastReplacement returns the last replacement of a member in the largest cluster, if a node
// reports one. It is no finding, because the cluster has recovered.
func (f Facts) LastReplacement() (last status.Replacement) {
	for _, n := range f.largestCluster() {
		last = last.Latest(n.Report.Replacement)
	}
	return last
}

// describeReplacement returns the line for a replacement. Its time is in UTC, like that of a log.
func describeReplacement(r status.Replacement) string {
	line := fmt.Sprintf("last replacement: %s replaced %s in epoch %d", list(r.New), list(r.Old), r.Epoch)
	if r.At != 0 {
		line += ", at " + time.UnixMilli(r.At).UTC().Format("2006-01-02 15:04:05 MST")
	}
	return status.OneLine(line)
}
