package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A partitioned member keeps no records for absent keys, however many are requested. The requests
// continue once there is a quorum.
func TestRequestsWithoutQuorumLeaveNoState(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a, b, puts := l.Nodes["a"], l.Nodes["b"], paxos.OpID(1000)
	l.Stop("b")
	l.Stop("c")
	for id := range puts {
		l.Input(a, func(out *paxos.Output) {
			a.Start(l.Now, id+1, paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(id)), Value: "v"}, out)
		})
	}
	l.Run(3000)
	for id := range puts - 1 {
		l.Input(a, func(out *paxos.Output) { require.False(t, a.Cancel(l.Now, id+1, out)) })
	}
	promises, _ := a.Acceptor.Overhead()
	require.Zero(t, promises)
	l.Join(b)
	l.Run(1000)
	require.Equal(t, paxos.Found, l.Results[puts].Kind)
}
