package clocks

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func TestReportedQuorumTime(t *testing.T) {
	const now = 1_000_000
	for name, c := range map[string]struct {
		size, seats int
		ahead       []int64 // of the members whose clocks m0 has read
		want        int64
	}{
		"no members":          {3, 0, nil, 0},
		"none read":           {3, 3, nil, 0},
		"another is fast":     {3, 3, []int64{50, 0}, 0},
		"this one is slow":    {3, 3, []int64{50, 40}, 40},
		"this one is fast":    {3, 3, []int64{-50, -40}, -40},
		"one unread":          {3, 3, []int64{50}, 50},
		"fewer than a quorum": {5, 2, []int64{-50}, 0},
		"a vacant seat":       {4, 3, []int64{-50, 0}, 0},
	} {
		r := status.Report{Node: "m0", Now: now, Size: c.size}
		for i := range c.seats {
			r.Seats = append(r.Seats, status.Seat{Node: fmt.Sprint("m", i)})
		}
		for i, ahead := range c.ahead {
			r.Peers = append(r.Peers, status.Peer{Node: fmt.Sprint("m", i+1), Ahead: ahead, Doubt: 1})
		}
		require.Equal(t, time.UnixMicro(now+c.want), ReportedQuorumTime(r), name)
	}
}
