package machine

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// race puts one key on all nodes, and interleaves the starts and the messages at random until none is left. Each
// connection keeps its order, and no time passes.
func (x *trio) race(key paxos.Key, random *rand.Rand) {
	for idle := slices.Clone(x.All()); len(idle)+len(x.Queue) > 0; {
		i := random.IntN(len(idle) + len(x.Queue))
		if i < len(idle) {
			x.Begin(idle[i], paxos.Request{Kind: paxos.Put, Key: key, Value: paxos.Value(idle[i].Name())})
			idle = slices.Delete(idle, i, i+1)
			continue
		}
		picked := x.Queue[i-len(idle)]
		i = slices.IndexFunc(x.Queue, func(e paxos.Envelope) bool { return e.From == picked.From && e.To == picked.To })
		next := x.Queue[i]
		x.Queue = slices.Delete(x.Queue, i, i+1)
		x.Deliver(next)
	}
}

// A backoff takes ten times as long as a put on a local network, and a resend timeout hundreds of times.
func TestContendedPutsSeldomWaitForTimers(t *testing.T) {
	const races = 2000
	x, random := newTrio(), rand.New(rand.NewPCG(1, 2))
	x.advance(1000)
	x.DeliverAll()
	x.Results = make(map[paxos.OpID]paxos.Result)
	waited := 0
	for i := range races {
		clear(x.Results)
		x.race(benchKey(i), random)
		waited += len(trioNames) - len(x.Results)
		for began := x.Now; len(x.Results) < len(trioNames); x.advance(1) {
			require.Less(t, x.Now-began, paxos.DefaultTiming.Delays.RelayAfter, "race %d waits for a timeout", i)
		}
		x.DeliverAll()
		for _, r := range x.Results {
			require.Equal(t, x.Results[x.LastOp].Entry.Value, r.Entry.Value)
		}
	}
	require.Less(t, waited, races*len(trioNames)/1000, "puts that waited for a backoff")
}
