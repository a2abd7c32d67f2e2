package machine

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// heard is an observer that counts its notifications.
type heard struct{ learned, missed, lost, adopted int }

func (h *heard) OnLearned(paxos.Learned, *paxos.Output)            { h.learned++ }
func (h *heard) OnMissed(paxos.Chosen, *paxos.Output)              { h.missed++ }
func (h *heard) OnMessage(*paxos.Envelope, *paxos.Output)          {}
func (h *heard) OnAdopted(*paxos.Output)                           { h.adopted++ }
func (h *heard) OnPeerDown(string, *paxos.Output)                  { h.lost++ }
func (h *heard) Tick(*paxos.Output)                                {}
func (h *heard) HasCandidate(paxos.Key) bool                       { return false }
func (h *heard) HasLocalCandidate(paxos.Key) bool                  { return false }
func (h *heard) HasTurn(paxos.Key) bool                            { return false }
func (h *heard) OnErasureVote(paxos.Key, paxos.Rev, *paxos.Output) {}
func (h *heard) Due() int64                                        { return math.MaxInt64 }

// A member receives Chosen for an entry that it does not store. Watches must not have to wait for
// their next poll.
func TestObserverIsNotifiedOfMissedEntry(t *testing.T) {
	e, h := newEnding(t), &heard{}
	e.b.SetObserver(h)
	e.put(e.a, "k", process(1))
	e.pass(10)
	require.Equal(t, heard{learned: 1}, *h)
	cfg := e.b.Member.Config()
	e.Input(e.b, func(out *paxos.Output) {
		e.b.Step(e.Now, paxos.Envelope{From: e.a.ProposerID(), To: e.b.id, Cluster: cfg.Cluster, Epoch: cfg.Epoch,
			Body: paxos.Chosen{Key: "other", Ballot: paxos.Ballot{Counter: 1 << 60, Proposer: e.a.id}}}, out)
	})
	require.Equal(t, heard{learned: 1, missed: 1}, *h)
	e.Input(e.b, func(out *paxos.Output) { e.b.PeerDown(e.Now, "a", out) })
	require.Equal(t, 1, h.lost)
}
