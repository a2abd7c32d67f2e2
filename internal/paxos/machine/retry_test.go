package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The first attempt was chosen and released, so its retry must not report that the permanent entry
// was there first.
func TestRetryOfTiedPutIsNotServedFromMemory(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	put := paxos.Request{Kind: paxos.Put, Key: "k", Value: "tied", Ties: []paxos.Tie{paxos.Mutable}}
	first := l.op("a", put).Entry
	l.op("a", paxos.Request{Kind: paxos.Release, Key: "k", Rev: first.Rev})
	require.True(t, l.op("b", paxos.Request{Kind: paxos.Put, Key: "k", Value: "permanent"}).Mine)
	l.Run(10)
	require.NotNil(t, l.Nodes["b"].Acceptor.Final("k"))

	put.Earlier = paxos.Window{From: first.Rev.Counter - 1, To: first.Rev.Counter}
	const retry = 1000
	b := l.Nodes["b"]
	l.do(b, func(out *paxos.Output) { b.Start(l.Now, retry, put, out) })
	l.Run(100)
	require.Equal(t, paxos.Indeterminate, l.Results[retry].Kind)
}
