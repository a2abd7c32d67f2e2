package remote

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// expiring is a context whose cancellation appears as the expiry of its deadline.
type expiring struct{ context.Context }

func (e expiring) Err() error {
	if e.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestUsageReturnsAnOldCensusAtItsDeadline(t *testing.T) {
	t.Parallel()
	for isCounted, want := range map[bool]error{true: nil, false: errNoCensus} {
		ctx, expire := context.WithCancel(t.Context())
		defer expire()
		var requests atomic.Int32
		c := clusterOfFakes(t, func(etf.Term) etf.Term {
			if requests.Add(1) > 1 {
				expire()
			}
			return status.Report{Node: "a@h", Voting: true, Usage: status.Census{Counted: isCounted, Age: time.Hour.Milliseconds()}}
		})
		c.Timeout = time.Minute
		got, isCurrent, err := c.Usage(expiring{ctx})
		require.Equal(t, []any{isCounted, false, want}, []any{got.Counted, isCurrent, err})
	}
}
