package driver

import (
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A MemberQuery sends read-only requests to the members of one configuration, outside any operation of the proposer.
type MemberQuery struct {
	// Replies receives the replies. Those that do not fit into its buffer are dropped.
	Replies <-chan paxos.Envelope

	store *Driver
	cfg   *paxos.Config
	round uint64
}

// QueryMembers returns a MemberQuery, which the caller must close.
func (s *Driver) QueryMembers(cfg *paxos.Config) *MemberQuery {
	replies := make(chan paxos.Envelope, 2*len(cfg.Seats))
	return &MemberQuery{Replies: replies, store: s, cfg: cfg, round: s.inspections.begin(replies)}
}

// Inspect requests the acceptor state of a key from every directly connected member, including the local one. The
// request is the same as for a read, and the replies are of type paxos.Answer.
func (q *MemberQuery) Inspect(key paxos.Key) {
	s, request := q.store, paxos.Query{Key: key, Round: q.round, ForCaller: true}
	for _, member := range q.cfg.Members() {
		if member != s.Self() {
			s.peers.Enqueue(member.Name, q.envelope(member, request))
		}
	}
	s.step(func(n *machine.Node, out *paxos.Output) { n.QueryLocal(now(), request, out) })
}

// RequestInventory requests a member's keys that have a prefix, starting at a cursor. The reply is of type
// paxos.Inventory.
func (q *MemberQuery) RequestInventory(member paxos.NodeID, prefix paxos.Key, from paxos.Cursor) {
	q.store.post([]paxos.Envelope{q.envelope(member, paxos.InventoryRequest{Round: q.round, ForCaller: true, Prefix: prefix, From: from})})
}

// Close stops the delivery of replies.
func (q *MemberQuery) Close() { q.store.inspections.end(q.round) }

func (q *MemberQuery) envelope(to paxos.NodeID, body paxos.Body) paxos.Envelope {
	return paxos.Envelope{From: q.store.ProposerID(), To: to, Cluster: q.cfg.Cluster, Epoch: q.cfg.Epoch, Body: body}
}

// inspections are the questions to members that are not answered yet.
type inspections struct {
	mu      sync.Mutex
	last    uint64
	waiting map[uint64]chan<- paxos.Envelope
}

func (s *inspections) begin(answers chan<- paxos.Envelope) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting = make(map[uint64]chan<- paxos.Envelope)
	}
	s.last++
	s.waiting[s.last] = answers
	return s.last
}

func (s *inspections) end(round uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.waiting, round)
}

// answered takes the answer to an inspection or a listing, and returns whether it is one.
func (s *inspections) answered(env *paxos.Envelope) bool {
	if !machine.ForCaller(env.Body) {
		return false
	}
	round := uint64(0)
	switch m := env.Body.(type) {
	case paxos.Inventory:
		round = m.Round
	case paxos.Answer:
		round = m.Round
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case s.waiting[round] <- *env:
	default: // nobody waits any more, or the member answers twice
	}
	return true
}
