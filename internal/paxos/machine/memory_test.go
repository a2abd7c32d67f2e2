package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// While a member is cut off from a quorum, requests for keys that nobody has leave nothing on it,
// however many there are. They go on as soon as there is a quorum.
func TestRequestsWithoutAQuorumLeaveNothing(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a, b, puts := l.nodes["a"], l.nodes["b"], paxos.OpID(1000)
	l.stop("b")
	l.stop("c")
	for id := range puts {
		l.step(a, func(out *paxos.Output) {
			a.Start(l.now, id+1, paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(id)), Value: "v"}, out)
		})
	}
	l.run(3000)
	for id := range puts - 1 {
		l.step(a, func(out *paxos.Output) { require.False(t, a.Cancel(l.now, id+1, out)) })
	}
	promises, _ := a.Acceptor.Overhead()
	require.Zero(t, promises)
	l.join(b)
	l.run(1000)
	require.Equal(t, paxos.Found, l.last[puts].Kind)
}
