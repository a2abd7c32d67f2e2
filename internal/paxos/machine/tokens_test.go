package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// raised is a token far ahead of the clock of the lab.
const raised = 1 << 50

func (l *lab) promiseTokens(names ...string) {
	for _, name := range names {
		n := l.Nodes[name]
		l.Input(n, func(out *paxos.Output) { require.NotNil(l.t, n.PromiseTokens(l.Now, raised, out)) })
	}
}

// A proposer that has not seen the raised token gets a higher one from any quorum.
func TestRaisedTokensBindOtherProposers(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.promiseTokens("a", "b")
	l.Stop("a")
	put := l.op("c", paxos.Request{Kind: paxos.Put, Key: "k", Value: "1"})
	require.Greater(t, put.Entry.Rev.Counter, uint64(raised))
}

// Members that restart without their state take over the promise with the merge.
func TestRaisedTokensSurviveReplacement(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.promiseTokens("a", "b")
	for i, name := range []string{"a", "b", "c"} {
		l.Stop(name)
		l.start(name, uint64(10+i), 3)
		l.Run(5000)
	}
	for _, n := range l.All() {
		require.Greater(t, n.Acceptor.Promised("k").Counter, uint64(raised), n.id)
	}
}

// A persistent member writes a reservation above the token, so the promise survives a restart.
func TestRaisedTokensSurviveRestart(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.Nodes["a"].EnablePersistence()
	l.promiseTokens("a")
	require.False(t, l.Nodes["a"].TokensDurable(raised), "the write has not finished")
	require.Greater(t, l.again("a", 11).Acceptor.Promised("k").Counter, uint64(raised))
}
