package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// wan is three members that are apart: each message takes a while.
type wan struct {
	*trio
	// way is how long a message takes to or from a node, in milliseconds.
	way  map[string]int64
	road containers.Heap[onWay, *onWay]
	sent int
	// finished is the operation that got its result last.
	finished paxos.OpID
}

type onWay struct {
	at  int64
	n   int
	env paxos.Envelope
}

func (s *onWay) Before(o *onWay) bool { return s.at < o.at || s.at == o.at && s.n < o.n }

func newWAN() *wan {
	w := &wan{trio: newTrio(), way: make(map[string]int64)}
	w.OnOutput = func(_ *labNode, out *paxos.Output) {
		for _, r := range out.Results {
			w.finished = r.Op
		}
	}
	return w
}

// call runs a request on the first node, and returns how long it takes, and how many
// questions that needs.
func (w *wan) call(r paxos.Request) (took int64, questions int) {
	began := w.Now
	w.Begin(w.local, r)
	for !w.step(&questions) {
	}
	return w.Now - began, questions
}

// rest lets time pass without requests.
func (w *wan) rest(ms int64) {
	for end := w.Now + ms; w.Now < end; {
		w.step(new(int))
	}
}

// step sends what is to be sent, and delivers a message or lets a millisecond pass. It
// returns whether the last request has ended before that.
func (w *wan) step(questions *int) (ended bool) {
	for e := range w.Pending {
		answer := paxos.SpecOf(e.Body).Receiver.Includes(paxos.Proposer)
		if _, news := e.Body.(paxos.Chosen); !answer && !news {
			*questions++
		}
		w.sent++
		w.road.Push(onWay{w.Now + w.way[e.From.Name] + w.way[e.To.Name], w.sent, e})
	}
	ended, w.finished = w.finished != 0 && w.finished == w.LastOp, 0
	switch {
	case ended:
	case len(w.road) > 0 && w.road[0].at <= w.Now:
		w.Deliver(w.road.Pop().env)
	default:
		w.Now++
		w.TickAll()
	}
	for _, n := range w.Nodes {
		if n.Writes() != nil {
			w.Input(n, func(out *paxos.Output) { n.Written(w.Now, out) })
		}
	}
	return ended
}

// At any latency, a put and a get take one round trip and resend nothing. The estimate follows a
// change within a few calls.
func TestTimeoutsAdaptToRoundTripTime(t *testing.T) {
	w, key := newWAN(), 0
	calls := func(kind paxos.Kind, n int, each func(took int64, questions int)) {
		for range n {
			key++
			w.rest(5)
			each(w.call(paxos.Request{Kind: kind, Key: paxos.Key(fmt.Sprint("k", key)), Value: "v"}))
		}
	}
	const b, c = "b@127.0.0.1", "c@127.0.0.1"
	for _, kind := range []paxos.Kind{paxos.Put, paxos.Get} {
		for _, rtt := range [][2]int64{{0, 0}, {100, 100}, {300, 300}, {0, 0}, {20, 20}, {300, 300}, {20, 300}, {0, 100}, {300, 20}, {0, 0}} {
			w.way[b], w.way[c] = rtt[0]/2, rtt[1]/2
			near, most := min(rtt[0], rtt[1]), int64(0)
			calls(kind, 5, func(took int64, _ int) { most = max(most, took) })
			require.LessOrEqual(t, most, 3*near+paxos.DefaultTiming.Delays.Resend, "while it learns: %v", rtt)
			calls(kind, 20, func(took int64, questions int) {
				require.Equal(t, near, took, "%v", rtt)
				require.Equal(t, 2, questions, "%v", rtt)
			})
			calls(kind, 50, func(int64, int) { w.rest(max(rtt[0], rtt[1])) })
			require.InDelta(t, rtt[0]*1000, w.local.RoundTrip(b), 3000)
			require.InDelta(t, rtt[1]*1000, w.local.RoundTrip(c), 3000)
		}
	}
}

func TestUnresponsiveMemberDoesNotAffectTimeouts(t *testing.T) {
	w := newWAN()
	w.way["c@127.0.0.1"] = 1 << 40
	for i := range 100 {
		took, _ := w.call(paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint("k", i)), Value: "v"})
		require.Zero(t, took)
		w.rest(50)
	}
}

// The estimate converges as fast as on an in-memory node, although the local vote arrives last.
func TestPersistentNodeEstimatesRoundTripTime(t *testing.T) {
	w := newWAN()
	w.local.EnablePersistence()
	calls := func(rtt int64) {
		w.way["b@127.0.0.1"], w.way["c@127.0.0.1"] = rtt/2, rtt/2
		for range 40 {
			w.sent++
			w.call(paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint("k", w.sent)), Value: "v"})
			w.rest(5)
		}
		require.InDelta(t, rtt*1000, w.local.RoundTrip("b@127.0.0.1"), 5000)
	}
	calls(20)
	calls(100)
}

// A member is paused for an hour, and then replies to earlier requests.
func TestReplyAfterPauseIsNoRoundTripSample(t *testing.T) {
	w := newWAN()
	const c = "c@127.0.0.1"
	w.way[c] = 3_600_000
	w.call(paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	w.rest(3000)
	w.way[c] = 0
	var late []paxos.Envelope
	for len(w.road) > 0 {
		late = append(late, w.road.Pop().env)
	}
	for range 3600 {
		w.Now += maxClockStep
		w.Tick(w.local)
	}
	w.Queue = nil
	for _, e := range late {
		w.Deliver(e)
	}
	w.rest(10)
	require.Zero(t, w.local.RoundTrip(c))
	require.Less(t, w.local.proposer.ReplyTimeout(), int64(1000))
}
