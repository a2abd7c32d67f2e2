package clocks

import (
	"testing"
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

func TestOneClockGivesNoLowerBound(t *testing.T) {
	e, _ := newEstimator(3)
	e.config.Name = "spare"
	connect(e, map[string]member{"m0": {ahead: time.Hour}})
	reached, _, err := e.Bounds(t.Context())
	require.NoError(t, err)
	require.Zero(t, reached)
}
