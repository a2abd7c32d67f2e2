package sim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// holderScenario is a cluster without random faults, and one holder. The holder's node is the last
// spare.
type holderScenario struct {
	*world
	t    *testing.T
	node *host
}

func newHolderScenario(t *testing.T, seed uint64, size, spares int) *holderScenario {
	o := Draw(Holders, seed)
	o.Size, o.Spares, o.Replace, o.Duplicate, o.Late, o.Faults = size, spares, o.Silence/4, 0, o.Delay, faultCounts{}
	w := newWorld(o, nil)
	require.True(t, w.bootstrapCluster())
	for _, h := range w.hosts[size:] {
		h.start(size)
	}
	w.runUntil(w.now + 1000)
	return &holderScenario{world: w, t: t, node: w.hosts[len(w.hosts)-1]}
}

// hold puts a key that is tied to the holder's node through a node, and relies on it.
func (s *holderScenario) hold(through *host) {
	s.putTied(through.running, "x", paxos.Tie{Kind: paxos.TieNode, Node: s.node.name, Creation: s.node.running.creation})
	s.runUntil(s.now + s.opt.Silence)
	s.requireHeld()
}

func (s *holderScenario) requireHeld() {
	require.Len(s.t, s.holders, 1)
	require.True(s.t, s.holders[0].relies && !s.holders[0].notified, "seed %d: the holder relies on its entry", s.opt.Seed)
}

// partition blocks all messages between a host and some others.
func (s *holderScenario) partition(a *host, others ...*host) {
	for _, b := range others {
		if a != b {
			s.setLink(a, b, false)
			s.setLink(b, a, false)
		}
	}
}

// requireErasedAfterNotification waits for the erasure, at which the witness checks that the holder
// has stopped.
func (s *holderScenario) requireErasedAfterNotification() {
	erased := s.await(progressTimeout, func() bool { return s.witness.replacedSince("x", s.holders[0].Rev) <= s.now })
	require.Nil(s.t, s.violation, "seed %d", s.opt.Seed)
	require.True(s.t, erased, "seed %d", s.opt.Seed)
}

// The holder's node loses two members. The member that serves it loses them too, just before the
// first connections time out.
func TestRemoteHolderNotifiedBeforeErasure(t *testing.T) {
	for seed := range uint64(20) {
		s := newHolderScenario(t, seed, 3, 1)
		server, others := s.hosts[0], s.hosts[1:3]
		s.hold(server)
		s.partition(s.node, others...)
		s.runUntil(s.now + s.opt.Silence*2/3)
		s.partition(server, others...)
		s.requireErasedAfterNotification()
	}
}

// replaceConfirmer leaves the holder connected to the first and the last member only, and has a
// spare that the holder cannot reach replace the first one. It returns the last one, once that has
// accepted the new configuration.
func (s *holderScenario) replaceConfirmer() *host {
	s.hold(s.node)
	others := s.hosts[:len(s.hosts)-1]
	last := s.hosts[s.opt.Size-1]
	s.partition(s.node, slices.DeleteFunc(slices.Clone(others[1:]), func(h *host) bool { return h == last })...)
	s.runUntil(s.now + 2*s.opt.Silence)
	s.requireHeld()
	s.partition(others[0], others...)
	member := last.running.n.Member
	for epoch, end := member.Config().Epoch, s.now+progressTimeout; member.State().Next.Vote.Config == nil && member.Config().Epoch == epoch; {
		require.Less(s.t, s.now, end, "seed %d: no replacement", s.opt.Seed)
		s.runUntil(s.now + 1)
	}
	return last
}

// The holder is partitioned just before a spare takes a seat, so it never learns of the new epoch.
func TestHolderNotifiedBeforeNewMemberErases(t *testing.T) {
	for seed := range uint64(20) {
		s := newHolderScenario(t, seed, 3, 2)
		s.replaceConfirmer()
		s.partition(s.node, s.hosts...)
		s.requireErasedAfterNotification()
	}
}

// With four members, the holder's confirmers can both miss the new epoch, and confirm it in the old
// one forever.
func TestHolderNotifiedWhenConfirmersMissNewEpoch(t *testing.T) {
	reached := 0
	for seed := range uint64(20) {
		s := newHolderScenario(t, seed, 4, 2)
		last := s.replaceConfirmer()
		for _, h := range s.hosts[:5] {
			s.setLink(h, last, h == last) // its vote still arrives
		}
		// The configuration is not chosen if the last member had proposed it, or if the round must
		// be repeated.
		if s.await(4*s.opt.Silence, s.hosts[4].running.n.Member.Voting) || s.violation != nil {
			reached++
			s.requireErasedAfterNotification()
		}
	}
	require.GreaterOrEqual(t, reached, 5)
}

// A holder outlasts its first deadline after a renewal. In a partition it can renew no further, and
// is notified before the others erase its entry.
func TestRenewedHolderNotifiedInPartition(t *testing.T) {
	for seed := range uint64(10) {
		s := newHolderScenario(t, seed, 3, 1)
		l := s.node.running
		renew := func(over *call, ms int64) *call {
			c := &call{w: s.world, put: true, key: "x", on: l, over: over, value: paxos.Value(fmt.Sprint("renewed", ms)),
				ties: []paxos.Tie{deadlineTie(l.clockNow() + ms)}}
			s.puts[c.value] = c
			c.start()
			return c
		}
		first := s.putTied(l, "x", paxos.Tie{Kind: paxos.TieNode, Node: l.name, Creation: l.creation}, deadlineTie(l.clockNow()+1000))
		s.runUntil(s.now + 500)
		second := renew(first, 20_000)
		s.runUntil(s.now + 2000)
		require.True(t, second.mine, "seed %d", seed)
		s.requireHeld()

		s.partition(s.node, s.hosts...)
		third := renew(second, 40_000)
		s.requireErasedAfterNotification()
		require.False(t, third.mine, "seed %d", seed)
	}
}
