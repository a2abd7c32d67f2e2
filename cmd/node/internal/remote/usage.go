package remote

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

var errNoCensus = errors.New("no member has counted its keys in time: raise --timeout, " +
	"and check that a member is running whose release is later than 0.5")

// Usage returns the latest census of a member. It waits until the deadline of ctx for one that is
// not older than the call, and reports whether it has got one.
func (c *Cluster) Usage(ctx context.Context) (latest status.Census, isCurrent bool, _ error) {
	began := time.Now()
	for isFirst := true; isFirst || sleep.For(ctx, RetryDelay); isFirst = false {
		waited := time.Since(began)
		reports, err := c.Neighbors(ctx) // a report starts a census if one is due
		if err != nil && isFirst {
			return latest, false, err
		}
		if census := newestCensus(reports); census.Counted {
			latest = census
			if census.Age <= waited.Milliseconds() {
				return latest, true, nil
			}
		}
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return latest, false, ctx.Err()
	case !latest.Counted:
		return latest, false, errNoCensus
	}
	return latest, false, nil
}

// newestCensus selects among the voting members of the first report's cluster.
func newestCensus(reports []status.Report) (newest status.Census) {
	for _, r := range reports {
		if r.Cluster == reports[0].Cluster && r.Voting && r.Usage.IsNewerThan(&newest) {
			newest = r.Usage
		}
	}
	return newest
}
