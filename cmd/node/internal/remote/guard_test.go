package remote

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

func viewOf(epoch uint64, size int, members string) status.Report {
	r := status.Report{Cluster: "c", Epoch: epoch, Size: size, Quorum: true}
	for _, node := range strings.Fields(members) {
		r.Seats = append(r.Seats, status.Seat{Node: node})
	}
	return r
}

func TestLeaseNeedsEnoughMembersToDenyAQuorum(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	l := lease{pinged: map[string]time.Time{"a": at(50), "b": at(40), "c": at(30), "spare": at(60)}}
	for _, step := range []struct {
		what   string
		report status.Report
		from   time.Time
	}{
		{"one of one", viewOf(1, 1, "a"), at(50)},
		{"one of two", viewOf(2, 2, "b c"), at(40)},
		{"two of three, and no spare", viewOf(3, 3, "a b c"), at(40)},
		{"a replaced member no longer counts", viewOf(4, 3, "a c d"), at(30)},
		{"an older epoch changes nothing", viewOf(3, 3, "a b c"), at(30)},
		{"a spare counts once it has a seat", viewOf(5, 3, "a spare d"), at(50)},
		{"three of five, with a vacant seat", viewOf(6, 5, "a b c d"), at(30)},
	} {
		l.observe(step.report)
		require.Equal(t, step.from.Add(leaseTime), l.expiry(), step.what)
	}
	l.observe(viewOf(7, 3, "a d e"))
	require.Zero(t, l.expiry(), "only one member has ever replied")
}

func TestJobIsKilledBeforeMembersCanEraseTheKey(t *testing.T) {
	silence := 2 * confirm.DefaultValidity * time.Millisecond
	require.Less(t, leaseTime+DefaultGrace, silence*2/3)
	require.Less(t, leaseTime+paxos.MaxSuspicion*time.Millisecond, silence*2/3)
}

// A node that has returned with --no-seat responds, but a spare may take its vacated seat.
func TestLeaseIsDegradedWhileASeatIsVacated(t *testing.T) {
	now := time.Now()
	l := lease{view: viewOf(1, 3, "a b c"), pinged: map[string]time.Time{"a": now, "b": now, "c": now}}
	require.False(t, l.degraded(now))
	l.view.Seats[2].Vacated = true
	require.True(t, l.degraded(now))
}
