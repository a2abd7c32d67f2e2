package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestHellosToNodeWithoutStoreSlowDown(t *testing.T) {
	l := newLab(t, 1, "a")
	l.Run(5000)
	l.do(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].r.Member.PeerUp("erlang", out) })
	l.Queue = nil
	sent := 0
	for range 640 { // 64 s, in ticks of 100 ms
		l.Now += 100
		l.do(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].r.Member.Tick(l.Now, out) })
		sent += len(l.Queue)
		l.Queue = nil
	}
	require.Equal(t, 1+10+1, sent, "one on the connection, ten, and one in the seldom round")
}
