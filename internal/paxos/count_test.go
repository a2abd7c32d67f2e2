package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestCountDecidesPartsOnWhichQuorumAgrees(t *testing.T) {
	reply := func(kind paxos.VoteKind, digest uint64) paxos.Counted {
		return paxos.Counted{End: 1, Parts: []paxos.PartSummary{{Part: 3, Kind: kind, Live: 5, Digest: paxos.Digest{Low: digest}}}}
	}
	one, other, empty := reply(paxos.ClearVote, 1), reply(paxos.ClearVote, 2), paxos.Counted{End: 1}
	unclear, erasable := reply(paxos.UnclearVote, 1), reply(paxos.ErasableVote, 1)
	for name, test := range map[string]struct {
		replies  []paxos.Counted
		live     int
		disputed []int
	}{
		"equal votes":            {[]paxos.Counted{one, one}, 5, nil},
		"other ballots":          {[]paxos.Counted{one, other}, 0, []int{3}},
		"a member that lags":     {[]paxos.Counted{other, one, one}, 5, nil},
		"a member with copies":   {[]paxos.Counted{unclear, one, one}, 5, nil},
		"unclear votes":          {[]paxos.Counted{unclear, unclear}, 0, []int{3}},
		"an erasable entry":      {[]paxos.Counted{one, one, erasable}, 0, []int{3}},
		"a member without votes": {[]paxos.Counted{one, empty}, 0, []int{3}},
		"a quorum without votes": {[]paxos.Counted{one, empty, empty}, 0, nil},
	} {
		count := paxos.NewCount(2, test.replies)
		require.Equal(t, test.live, count.Live(), name)
		require.Equal(t, test.disputed, count.Disputed, name)
	}
}

func TestCountEndsWithShortestReply(t *testing.T) {
	slot := paxos.SlotOf("key")
	parts := []paxos.PartSummary{{Kind: paxos.ClearVote, Live: 1}, {Part: slot * paxos.PartsPerSlot, Kind: paxos.ClearVote, Live: 2}}
	whole := paxos.Counted{End: paxos.Slots, Parts: parts, Keys: []paxos.Key{"key"}}
	count := paxos.NewCount(2, []paxos.Counted{whole, whole})
	require.Equal(t, 3, count.Live())
	require.Equal(t, whole.Keys, count.Keys())

	count.AddKeys([]paxos.Counted{{End: slot}, whole})
	require.Equal(t, slot, count.End)
	require.Equal(t, 1, count.Live())
	require.Empty(t, count.Keys())
}
