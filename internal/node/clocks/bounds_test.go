package clocks

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestLowerBoundIsReachedByAQuorum(t *testing.T) {
	const hour = time.Hour
	type members = map[string]member
	for name, x := range map[string]struct {
		spare   bool
		members members
		want    time.Duration // ahead of this node's clock
	}{
		"this node is fast":            {members: members{"m1": {ahead: -hour}, "m2": {ahead: -hour}}, want: -hour},
		"this node is slow":            {members: members{"m1": {ahead: hour}, "m2": {ahead: hour}}, want: hour},
		"one is fast, and one is down": {members: members{"m1": {ahead: hour}}},
		"a spare behind a relay":       {spare: true, members: members{"m0": {ahead: hour, quorum: new(-hour)}}, want: -hour},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := newEstimator(3)
			if x.spare {
				e.config.Name = "spare"
			}
			connect(e, x.members)
			expect.Eventually(t, "the bound is near the time of the quorum", func() (bool, any) {
				reached, latest, err := e.Bounds(t.Context())
				require.NoError(t, err)
				require.False(t, reached.After(latest))
				behind := time.Now().Add(x.want).Sub(reached)
				require.Greater(t, behind, -time.Millisecond)
				return behind < time.Minute, behind
			})
		})
	}
}

// Now stops waiting after readPatience, and the late sample is stale before a timer checks again.
func TestLowerBoundAwaitsReplyThatNowDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := newEstimator(3, 0, 0)
		time.Sleep(time.Minute)
		connect(e, map[string]member{"m1": {delay: readPatience * 3 / 2}})
		reached, latest, err := e.Bounds(t.Context())
		require.NoError(t, err)
		require.WithinRange(t, reached, time.Now().Add(-time.Second), time.Now())
		require.WithinRange(t, latest, time.Now(), time.Now().Add(time.Second))
	})
}

// A BEAM host relies on the upper bound only if there is a lower one.
func TestUpperBoundIncludesAwaitedReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := newEstimator(3, 0, 0)
		time.Sleep(time.Minute)
		connect(e, map[string]member{"m1": {ahead: time.Hour, delay: readPatience * 3 / 2}})
		reached, latest, err := e.Bounds(t.Context())
		require.NoError(t, err)
		require.NotZero(t, reached)
		require.False(t, latest.Before(time.Now().Add(time.Hour)), "the upper bound is from old samples")
	})
}

// The first reply has a report from samples before the clocks were set back.
func TestAwaitedBoundPrefersOwnSamplesToReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const first, next = readPatience * 12 / 10, readPatience * 13 / 10
		e, _ := newEstimator(5, 0, 0, 0, 0)
		time.Sleep(time.Minute)
		connect(e, map[string]member{"m1": {quorum: new(time.Minute), delay: first}, "m2": {delay: next}})
		reached, _, err := e.Bounds(t.Context())
		require.NoError(t, err)
		require.WithinRange(t, reached, time.Now().Add(-time.Second), time.Now())
		time.Sleep(next) // the reads end
	})
}

func TestFastClockDoesNotRaiseUpperBoundWhileAMemberIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := newEstimator(3, 0, 0)
		time.Sleep(time.Minute)
		connect(e, map[string]member{"m1": {ahead: time.Hour}})
		_, latest, err := e.Bounds(t.Context())
		require.NoError(t, err)
		require.WithinDuration(t, time.Now(), latest, time.Second)
	})
}

func TestSilentMemberDelaysBoundsOnlyUntilItsSampleWouldBeStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := newEstimator(3, 0, 0)
		time.Sleep(time.Minute)
		connect(e, map[string]member{"m1": {silent: true}})
		start := time.Now()
		reached, latest, err := e.Bounds(t.Context())
		require.NoError(t, err)
		require.Zero(t, reached)
		require.False(t, latest.Before(time.Now()), "the upper bound is from before the wait")
		require.Equal(t, 2*maxFreshAge, time.Since(start))
		time.Sleep(ReadTimeout) // the read ends
	})
}

func TestOneClockGivesNoLowerBound(t *testing.T) {
	e, _ := newEstimator(3)
	e.config.Name = "spare"
	connect(e, map[string]member{"m0": {ahead: time.Hour}})
	reached, _, err := e.Bounds(t.Context())
	require.NoError(t, err)
	require.Zero(t, reached)
}
