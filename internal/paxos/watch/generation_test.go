package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const generationKey = "generation"

// inGeneration returns a live entry that is tied to a generation.
func inGeneration(n, generation uint64) *paxos.Entry {
	e := live(n, 0)
	e.Ties = []paxos.Tie{{Kind: paxos.TieKey, Subject: generationKey, Rev: rev(generation)}}
	return e
}

// newEmptiableBench returns a bench whose feed already has a wide subscriber.
func newEmptiableBench(t *testing.T) *bench {
	b := newBench(t)
	b.f.generations.isGeneration = func(tie paxos.Tie) bool { return tie.Subject == generationKey }
	b.watch("")
	return b
}

func TestNewSubscriberGetsNoEmptiedKey(t *testing.T) {
	b := newEmptiableBench(t)
	b.learn("b/new", inGeneration(21, 20))
	b.learn("b/old", inGeneration(11, 10))
	s := b.f.Subscribe("", 10)
	b.poll()
	b.takes(s)
	b.found(b.get(generationKey), live(20, 0))
	b.takes(s)
	b.notFound(b.get("b/old"), stone(22, 11), 0)
	b.takes(s, "chosen b/new21", "current 0")

	s = b.f.Subscribe("", 10)
	b.poll()
	b.notFound(b.get(generationKey), nil, 30)
	b.notFound(b.get("b/new"), stone(31, 21), 0)
	b.takes(s, "current 0")
}

func TestCurrentGenerationCostsOneRead(t *testing.T) {
	b := newEmptiableBench(t)
	b.learn("b/k", inGeneration(11, 10))
	s := b.f.Subscribe("", 10)
	b.poll()
	b.found(b.get(generationKey), live(10, 0))
	require.Empty(t, b.gets())
	b.takes(s, "chosen b/k11", "current 0")
}

// A queued refresh is usually dropped if the feed learns the entry first. A new subscriber to the
// key still needs its get.
func TestNewSubscriberToKeyAwaitsGet(t *testing.T) {
	b := newEmptiableBench(t)
	b.f.OnMissed(paxos.Chosen{Key: "b/k", Ballot: rev(11)}, &b.out)
	failed := b.get("b/k")
	b.f.running += maxRefreshes // the retry stays queued
	b.f.OnReadResult(failed, paxos.Result{}, false, &b.out)
	b.learn("b/k", inGeneration(11, 10))
	s := b.f.Subscribe("b/k", 10)
	b.poll()
	b.f.running -= maxRefreshes
	b.poll()
	b.takes(s)
	b.notFound(b.get("b/k"), stone(12, 11), 0)
	b.takes(s, "current 0")
}
