package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// No tombstone can be collected while a member is disconnected. All are collected when it returns.
func TestDisconnectedMemberDelaysCollectionNotErasure(t *testing.T) {
	const keys = 2560
	l := running(t, 3, "a", "b", "c")
	a, late := l.Nodes["a"], l.Now+4000
	for i := range keys {
		tie := paxos.Tie{Kind: paxos.TieNode, Node: "c", Creation: 1}
		if i%2 == 1 {
			tie = paxos.Tie{Kind: paxos.TieTime, Deadline: late}
		}
		l.Begin(a, paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint("k", i)), Value: "v", Ties: []paxos.Tie{tie}})
	}
	sweep := func() {
		for _, n := range l.All() {
			l.Input(n, func(out *paxos.Output) { n.Sweep(l.Now, out) })
			l.Input(n, func(out *paxos.Output) { n.CollectHeld(l.Now, keys, out) })
		}
	}
	l.Run(100)
	live, _ := l.held()
	require.Equal(t, keys, live)
	l.Stop("c")
	for l.Now < late {
		sweep()
		l.Run(500)
	}
	live, _ = l.held()
	require.Equal(t, keys/2, live)
	sweep()
	l.Run(300)
	live, stones := l.held()
	require.Zero(t, live)
	require.Equal(t, keys, stones)
	l.start("c", 2, 3)
	for range 10 {
		l.Run(1000)
		sweep()
	}
	_, stones = l.held()
	require.Zero(t, stones)
}
