package scrub

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	timeout  = 20 * time.Second
	duration = time.Minute // of a scrub
)

// fakeCluster has the member a@h, which scrubs a byte per millisecond, and the in-memory b@h.
type fakeCluster struct {
	began time.Time
	// alter changes a report of a@h, given the time since the test began. An error means no reply.
	alter func(r *status.Report, at time.Duration) error

	mu          sync.Mutex
	requestedAt time.Time
}

func (c *fakeCluster) Neighbors(context.Context) ([]status.Report, error) {
	return []status.Report{{Node: "b@h", Seats: []status.Seat{{Node: "a@h"}, {Node: "b@h"}},
		Peers: []status.Peer{{Node: "client@h", Connected: true}}}}, nil
}

func (c *fakeCluster) Scrub(context.Context, string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requestedAt = time.Now()
	return nil
}

func (c *fakeCluster) ReportOf(_ context.Context, node string) (status.Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node == "b@h" {
		return status.Report{Node: node}, nil
	}
	r := status.Report{Node: node, Disk: true, Scrubs: status.Scrubs{Interval: 1, Completed: status.Scrub{Verified: 1, Found: 9}},
		Damage: status.Damage{Repaired: 100}}
	switch elapsed := time.Since(c.requestedAt); {
	case c.requestedAt.IsZero():
	case elapsed < duration:
		r.Scrubs.Requested = true
		r.Scrubs.Running = status.Scrub{Verified: elapsed.Milliseconds(), Remaining: (duration - elapsed).Milliseconds()}
	default:
		r.Scrubs.Completed = status.Scrub{Verified: duration.Milliseconds()}
	}
	err := c.alter(&r, time.Since(c.began))
	return r, err
}

// damaged makes the scrub find two damaged records, whose state is final after the given time.
func damaged(after time.Duration, final status.Damage) func(*status.Report, time.Duration) error {
	return func(r *status.Report, at time.Duration) error {
		switch {
		case at >= duration+after:
			r.Scrubs.Completed.Found, r.Damage = 2, final
		case at >= duration:
			r.Scrubs.Completed.Found, r.Damage.Unrepaired = 2, 2
		}
		return nil
	}
}

var errDown = errors.New("connection refused")

// during applies a change in a period, and returns err then.
func during(from, until time.Duration, err error, change func(*status.Report)) func(*status.Report, time.Duration) error {
	return func(r *status.Report, at time.Duration) error {
		if at < from || at >= until {
			return nil
		}
		change(r)
		return err
	}
}

func TestRunReportsEachOutcome(t *testing.T) {
	const forever, verified = time.Hour, 60_000
	unchanged := func(*status.Report) {}
	for name, c := range map[string]struct {
		alter func(*status.Report, time.Duration) error
		// want has a pattern in the place of Problem.
		want   Result
		logged string
	}{
		"clean":    {during(0, 0, nil, unchanged), Result{Outcome: Clean, Verified: verified}, "a@h has verified 29.3 KiB (50 %)"},
		"repaired": {damaged(10*time.Second, status.Damage{Repaired: 102}), Result{Outcome: Repaired, Verified: verified, Found: 2, Repaired: 2}, "2 unrepaired"},
		"lost": {damaged(time.Second, status.Damage{Repaired: 100, Unrepaired: 2, Lost: 2, LostKeys: []string{"k"}}),
			Result{Outcome: Unrepaired, Problem: "k and 1 more", Verified: verified, Found: 2, Unrepaired: 2, Lost: 2, LostKeys: []string{"k"}}, ""},
		"repairs are stuck": {damaged(forever, status.Damage{}),
			Result{Outcome: Unrepaired, Problem: "no record for 20s", Verified: verified, Found: 2, Unrepaired: 2}, ""},
		"down":            {during(0, forever, errDown, unchanged), Result{Outcome: Unverified, Problem: "connection refused"}, ""},
		"stops meanwhile": {during(time.Second, forever, errDown, unchanged), Result{Outcome: Unverified, Problem: "does not respond", Verified: 750}, ""},
		"disconnected":    {during(time.Second, 9*time.Second, errDown, unchanged), Result{Outcome: Clean, Verified: verified}, "a@h does not respond"},
		"restarts": {during(9*time.Second, forever, nil, func(r *status.Report) { r.Creation, r.Damage.Repaired = 2, 0 }),
			Result{Outcome: Clean, Verified: verified}, "a@h has restarted"},
		"hangs": {during(time.Millisecond, forever, nil, func(r *status.Report) { r.Scrubs.Running = status.Scrub{Verified: 7} }),
			Result{Outcome: Unverified, Problem: "no progress", Verified: 7}, ""},
		"older release": {during(0, forever, nil, func(r *status.Report) { r.Scrubs = status.Scrubs{} }), Result{Outcome: Unsupported, Problem: "0.6"}, ""},
		"lost state": {during(0, forever, nil, func(r *status.Report) { r.Damage.LostState = "a\nb" }),
			Result{Outcome: Unrepaired, Problem: `a\\x\{A\}b.*doctor`}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lines []string
				results, err := Run(t.Context(), &fakeCluster{began: time.Now(), alter: c.alter}, nil, timeout, func(line string) { lines = append(lines, line) })
				require.NoError(t, err)
				require.Regexp(t, c.want.Problem, results[0].Problem)
				require.Equal(t, c.want.Outcome.IsSuccess(), results[0].Problem == "")
				c.want.Node, c.want.Problem = "a@h", results[0].Problem
				require.Equal(t, []Result{c.want, {Node: "b@h", Outcome: InMemory}}, results)
				require.Contains(t, strings.Join(lines, "\n"), c.logged)
			})
		})
	}
}

func TestRunScrubsOnlyNamedNodes(t *testing.T) {
	results, err := Run(t.Context(), &fakeCluster{}, []string{"b@h", "b@h"}, timeout, nil)
	require.NoError(t, err)
	require.Equal(t, []Result{{Node: "b@h", Outcome: InMemory}}, results)
}

func TestRunEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		_, err := Run(ctx, &fakeCluster{alter: damaged(0, status.Damage{})}, nil, timeout, func(string) { cancel() })
		require.ErrorIs(t, err, context.Canceled)
	})
}
