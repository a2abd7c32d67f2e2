package coord

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestOneClaimRepeatsCheckBeforeItExpires(t *testing.T) {
	var r responsive
	tie := paxos.Tie{Node: "client@host", Creation: 1}
	require.False(t, r.isRecent(tie, 0))
	r.add(tie, 0)
	require.True(t, r.isRecent(tie, responsiveFor/2-1))
	require.False(t, r.isRecent(paxos.Tie{Node: tie.Node, Creation: 2}, 1), "another incarnation")
	require.False(t, r.isRecent(tie, responsiveFor/2), "this claim repeats the check")
	require.True(t, r.isRecent(tie, responsiveFor-1), "the others do not wait for it")
	require.False(t, r.isRecent(tie, responsiveFor), "a check in flight does not extend the last one")
	r.add(tie, responsiveFor/2)
	require.True(t, r.isRecent(tie, responsiveFor-1))
	require.False(t, r.isRecent(tie, responsiveFor), "the new check is repeated in turn")
}
