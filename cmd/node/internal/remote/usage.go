package remote

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/sleep"
	"github.com/paxoskv/paxoskv/internal/status"
)

var errNoCensus = errors.New("no member has counted its keys in time: raise --timeout, " +
	"and check that a member is running whose release is later than 0.5")

// Usage returns the latest census of a member. It waits up to c.Timeout for one that is not older
// than the call, and reports whether it has got one.
func (c *Cluster) Usage(ctx context.Context) (latest status.Census, isCurrent bool, _ error) {
	for began := time.Now(); ; {
		waited := time.Since(began)
		reports, err := c.Neighbors(ctx) // a report starts a census if one is due
		if err != nil {
			return latest, false, err
		}
		latest = status.Census{}
		for _, r := range reports {
			if r.Cluster == reports[0].Cluster && r.Voting && r.Usage.IsNewerThan(&latest) {
				latest = r.Usage
			}
		}
		isCurrent = latest.Counted && latest.Age <= waited.Milliseconds()
		switch {
		case isCurrent, latest.Counted && waited >= c.Timeout:
			return latest, isCurrent, nil
		case waited >= c.Timeout:
			return latest, false, errNoCensus
		case !sleep.For(ctx, RetryDelay):
			return latest, false, context.Cause(ctx)
		}
	}
}
