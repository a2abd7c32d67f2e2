package driver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// A node waits for the others to be tried for a while, also if its clock was far ahead when it
// started.
func TestWaitForTheOthersEndsWhateverTheClockDoes(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.opts.Told = make(chan struct{})
	life := paxos.NodeID{Name: h.name, Incarnation: uint64(time.Now().AddDate(1, 0, 0).UnixMilli()) << 16}
	h.id.Store(&identity{life, life})
	require.True(t, h.lookApart().Untried)
	h.begun.Add(-paxos.DefaultTiming.StartupGrace)
	require.False(t, h.lookApart().Untried)
}

// If a prepare arrives twice, the second is refused because of the promise to the first.
// That is a slow answer, not a lost round.
func TestNacksAreOfOtherBallots(t *testing.T) {
	h := alone(t)
	nack := func(asked, promised uint64) {
		ballot := func(n uint64) paxos.Ballot { return paxos.Ballot{Counter: n, Proposer: h.ProposerID()} }
		h.post([]paxos.Envelope{{From: h.Self(), To: h.ProposerID(),
			Body: paxos.Nack{Key: "k", Ballot: ballot(asked), Promised: ballot(promised)}}})
	}
	nack(5, 5)
	require.Zero(t, h.Stats.Nacks.Load())
	nack(5, 6)
	require.EqualValues(t, 1, h.Stats.Nacks.Load())
}

// The only member answers an inspection itself, and nothing of one is left behind.
func TestInspect(t *testing.T) {
	h := alone(t)
	cfg, _, _ := h.Membership()
	q := h.QueryMembers(cfg)
	q.Inspect("k")
	reply := expect.Receive(t, "the reply", q.Replies)
	require.Equal(t, h.Self(), reply.From)
	require.IsType(t, paxos.Answer{}, reply.Body)
	require.Len(t, h.inspections.waiting, 1)
	q.Close()
	require.Empty(t, h.inspections.waiting)
}

// A member that answers an inspection more often than expected holds up nobody.
func TestInspectionAnsweredTwice(t *testing.T) {
	h := alone(t)
	stopClock(h)
	for range 3 { // more than the channel of replies buffers
		gathered(h, func() { h.inspections.answered(&paxos.Envelope{Body: paxos.Answer{Round: 1, ForCaller: true}}) })
	}
	done := make(chan struct{})
	go func() {
		cfg, _, _ := h.Membership()
		q := h.QueryMembers(cfg)
		q.Inspect("k")
		q.Close()
		close(done)
	}()
	expect.Receive(t, "the end of the questions", done)
}
