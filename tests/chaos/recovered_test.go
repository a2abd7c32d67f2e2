//go:build linux

package chaos

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
)

// A second wipe before the first node has recovered would be more than the cluster tolerates.
func TestWipedNodeRecoversOnlyWithItsSeat(t *testing.T) {
	view := func(members, seats []string) agent.Cluster {
		return agent.Cluster{ClusterInfo: paxoskv.ClusterInfo{Size: 3, Members: members, Seats: seats, Quorum: true}}
	}
	own, replaced := []string{"wiped", "b", "c"}, []string{"spare", "b", "c"}

	assert.False(t, votesOrIsSpare("wiped", view([]string{"b", "c"}, own)), "before its replacement")

	merging := view(own, own)
	merging.Unmerged = []string{"wiped"}
	assert.False(t, votesOrIsSpare("wiped", merging))

	merged := view(own, own)
	merged.Voting = true
	assert.True(t, votesOrIsSpare("wiped", merged))

	assert.True(t, votesOrIsSpare("wiped", view(replaced, replaced)), "after a spare has merged")
}
