package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// One member only promises, and the other votes. The put continues at its ballot, even if the local
// disk is slower than the backoff after a lost round.
func TestFastPutCompletesWithOneRemoteVote(t *testing.T) {
	e := newEnding(t)
	e.put(e.a, "k", process(1))
	e.gone(e.a, process(1))
	e.settle()
	stone := e.a.Acceptor.Entry("k")
	e.Input(e.b, func(out *paxos.Output) {
		e.b.Acceptor.Step(e.Now, e.b.Member.Config(), e.b.id, paxos.Accept{Key: "k", Ballot: paxos.Ballot{Counter: stone.Rev.Counter + 1, Proposer: e.b.id}, Entry: stone}, &paxos.Output{})
	})
	e.a.EnablePersistence()
	write := func() {
		require.NotEmpty(t, e.a.Writes())
		e.Input(e.a, func(out *paxos.Output) { e.a.Written(e.Now, out) })
		e.settle()
	}
	clear(e.sent)
	e.Begin(e.a, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	write() // the promise
	for range 5 {
		e.Now += 10
		e.Tick(e.a)
		e.settle()
	}
	write() // the vote
	require.True(t, e.Results[e.LastOp].Mine)
	require.Equal(t, 2, e.sent["a paxos.Prepare"])
}
