package resize

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

var errTimedOut = &request.Failure{Reason: "timeout", Text: "the size remains 2"}

// never is a second that no test reaches.
const never = 1000

// scriptedCluster has the members a and b, and the spare c. Its times are seconds since began.
type scriptedCluster struct {
	began time.Time
	// resizedAt is when the request succeeds.
	resizedAt int
	// failures are the errors of the requests that time out. The last one is repeated.
	failures []error
	// change sets the state of the nodes at a time.
	change func(second int, a, b, c *status.Report)
}

func (s *scriptedCluster) Resize(ctx context.Context, _ int) error {
	if sleep.For(ctx, time.Duration(s.resizedAt)*time.Second-time.Since(s.began)) {
		return nil
	}
	err := s.failures[0]
	if len(s.failures) > 1 {
		s.failures = s.failures[1:]
	}
	return err
}

func (s *scriptedCluster) Neighbors(context.Context) (reports []status.Report, _ error) {
	for _, node := range []string{"a", "b", "c"} {
		reports = append(reports, status.Report{Node: node, Epoch: 2, Size: 2, Quorum: true,
			Seats: []status.Seat{{Node: "a"}, {Node: "b"}}, Peers: []status.Peer{{Node: "b", Connected: true}}})
	}
	s.change(int(time.Since(s.began).Seconds()), &reports[0], &reports[1], &reports[2])
	return reports, nil
}

func TestTimeoutLimitsTimeWithoutProgress(t *testing.T) {
	catchesUp := func(second int, _, b, _ *status.Report) { b.Behind = max(100-second, 0) }
	stalls := func(second int, _, b, _ *status.Report) { b.Behind = max(100-second, 70) }
	timeouts := []error{errTimedOut}
	for name, c := range map[string]struct {
		cluster scriptedCluster
		err     error
		seconds float64
		logged  string
	}{
		"a long merge":                 {scriptedCluster{resizedAt: 95, failures: timeouts, change: catchesUp}, nil, 100, "b has 50 slots"},
		"a merge that stalls":          {scriptedCluster{resizedAt: never, failures: timeouts, change: stalls}, errTimedOut, 40, "b has 70 slots"},
		"a copy after the last step":   {scriptedCluster{change: catchesUp}, nil, 100, "b has 50 slots"},
		"a stall after the last step":  {scriptedCluster{change: stalls}, nil, 40, "doctor --wait"},
		"a node that does not respond": {scriptedCluster{resizedAt: never, failures: []error{remote.ErrNoReply}, change: catchesUp}, remote.ErrNoReply, 10, "so far"},
		"a later request changes nothing": {
			scriptedCluster{resizedAt: never, failures: []error{errTimedOut, request.Failed("no_quorum")}, change: stalls}, errTimedOut, 40, "so far"},
		"release 0.5 merges without a quorum": {scriptedCluster{resizedAt: 55, failures: timeouts, change: func(second int, a, _, _ *status.Report) {
			if second < 55 {
				a.Quorum, a.Merged, a.ToMerge = false, second, 60
			}
		}}, nil, 55, "quorum; a has 30 slots"},
		"one large slot": {scriptedCluster{change: func(second int, _, b, _ *status.Report) {
			b.Behind, b.CopiedEntries = 1-second/50, uint64(second)
		}}, nil, 50, "b has 1 slot"},
		"a standby only follows writes": {scriptedCluster{resizedAt: never, failures: timeouts, change: func(second int, _, _, c *status.Report) {
			c.CopiedEntries = uint64(second)
		}}, errTimedOut, 10, "so far"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lines []string
				c.cluster.began = time.Now()
				err := Run(t.Context(), &c.cluster, 2, 10*time.Second, func(line string) { lines = append(lines, line) })
				require.ErrorIs(t, err, c.err)
				require.GreaterOrEqual(t, time.Since(c.cluster.began).Seconds(), c.seconds)
				require.LessOrEqual(t, time.Since(c.cluster.began).Seconds(), c.seconds+5)
				require.Contains(t, strings.Join(lines, "\n"), c.logged)
			})
		})
	}
}

func TestCompletionAwaitsOnlyWhatCanHappen(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(second int, a, b, c *status.Report)
		complete bool
	}{
		"a spare and a vacant seat":         {func(_ int, a, _, _ *status.Report) { a.Size = 3 }, false},
		"a seatless node and a vacant seat": {func(_ int, a, _, c *status.Report) { a.Size, c.Role = 3, status.RoleSeatless }, true},
		"a member in the former epoch":      {func(_ int, _, b, _ *status.Report) { b.Epoch = 1 }, false},
		"a disconnected member is behind":   {func(_ int, a, b, _ *status.Report) { a.Peers, b.Behind = nil, 1 }, true},
		"a standby is behind":               {func(_ int, _, _, c *status.Report) { c.Behind = 1 }, true},
	} {
		reports, err := (&scriptedCluster{change: c.change}).Neighbors(t.Context())
		require.NoError(t, err)
		var p progress
		p.update(reports)
		require.Equal(t, c.complete, p.isComplete(reports[0].Size), name)
	}
}
