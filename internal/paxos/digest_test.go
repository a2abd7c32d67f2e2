package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Nodes of different releases compare their digests.
func TestDigestIsStable(t *testing.T) {
	require.Equal(t, Digest{High: 0x583df28e07c8c236, Low: 0x47486b779552608e}, DigestOf(1, Ballot{Counter: 2, Proposer: NodeID{Name: "a", Incarnation: 3}}))
}

// Consecutive counters, incarnations and hashes must not cancel each other in a sum.
func TestSimilarSetsHaveDifferentDigests(t *testing.T) {
	var all []Digest
	for i := range uint64(250) {
		proposer := NodeID{Name: string(rune('a' + i/125)), Incarnation: 1 + i/25%5}
		all = append(all, DigestOf(uint32(i%5), Ballot{Counter: 1 + i/5%5, Proposer: proposer}))
	}
	halves := make(map[uint64]bool)
	for i, first := range all {
		for _, pair := range all[:i] {
			pair.Add(first)
			halves[pair.High], halves[pair.Low] = true, true
		}
	}
	require.Equal(t, len(all)*(len(all)-1), len(halves))
}
