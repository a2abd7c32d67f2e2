package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// findUnconfirmed answers all reads with a lost entry that may not be chosen.
func (b *bench) findUnconfirmed(lost *paxos.Entry) {
	for reads := b.gets(); len(reads) > 0; reads = b.gets() {
		for _, r := range reads {
			b.f.OnReadResult(r, paxos.Result{Kind: paxos.Damaged, Entry: lost}, true, &b.out)
		}
	}
}

func TestLostValueIsReadOnce(t *testing.T) {
	b := newBench(t)
	s := b.listStub()
	b.takes(s)
	b.found(b.valueRead("b/k"), stub(5, 0).AsLost())
	b.takes(s, "damaged b/k5", "current 0")
	b.poll()
	require.Empty(t, b.gets())
	require.Empty(t, b.f.pending)
}

func TestUnconfirmedLostEntryIsNeitherChosenNorAbsent(t *testing.T) {
	b, lost := newBench(t), stub(5, 0).AsLost()
	all, state := b.f.Subscribe("", 10), b.f.add(NewAbsenceSubscriber(nil, "b/k"))
	for range 2 {
		b.poll(paxos.HeldRev{Key: "b/k", Rev: lost.Rev})
		b.findUnconfirmed(lost)
	}
	b.takes(all, "damaged b/k5", "current 0")
	require.False(t, state.notified, "the key was reported as absent")

	b.f.Tick(b.now+tickInterval, always, &b.out)
	require.Empty(t, b.gets(), "the key is read at every tick")
	b.poll()
	b.found(b.get("b/k"), long(3, 0)) // a member has returned, and the lost entry was never chosen
	e, isKnown := state.Latest()
	require.True(t, isKnown)
	require.Equal(t, rev(3), e.Rev)
}
