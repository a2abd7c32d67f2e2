package store

import (
	"context"
	"encoding/binary"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// MemberVote is what a member holds for a key. If Answered is false, it did not answer.
type MemberVote struct {
	Node     string
	Answered bool
	Vote     paxos.Vote
	Promised paxos.Ballot
}

// inspections are the questions to members that are not answered yet.
type inspections struct {
	mu      sync.Mutex
	last    uint64
	waiting map[uint64]chan<- paxos.Envelope
}

// Inspect asks every member what it holds for a key; the answers are of type paxos.Answer.
// The question is the same as for a read, which changes nothing. Call end when you do not
// wait any more. Before the first configuration there are no members.
func (b *Bucket) Inspect(key paxos.Key) (members []paxos.NodeID, answers <-chan paxos.Envelope, end func()) {
	s := b.store
	cfg, _, _ := s.Membership()
	if cfg == nil {
		return nil, nil, func() {}
	}
	members = cfg.Members()
	c := make(chan paxos.Envelope, len(members))
	round := s.inspections.begin(c)
	q := paxos.Query{Key: key, Round: round, ForCaller: true}
	b.AskMembers([]paxos.Body{q})
	s.step(func(n *machine.Node, out *paxos.Output) { n.QueryLocal(now(), q, out) })
	return members, c, func() { s.inspections.end(round) }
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

// Inventories are the questions of a listing to members, and their answers.
type Inventories struct {
	bucket  *Bucket
	cfg     *paxos.Config
	round   uint64
	Answers <-chan paxos.Envelope
}

// Inventories begins to ask members, of this configuration, what they hold. Call End when you do
// not wait any more.
func (b *Bucket) Inventories(cfg *paxos.Config) *Inventories {
	c := make(chan paxos.Envelope, 2*len(cfg.Seats))
	return &Inventories{bucket: b, cfg: cfg, round: b.store.inspections.begin(c), Answers: c}
}

// Ask asks a member for the keys of the bucket from a cursor on.
func (i *Inventories) Ask(member paxos.NodeID, from paxos.Cursor) {
	i.bucket.Post([]paxos.Envelope{{From: i.bucket.store.ProposerID(), To: member, Cluster: i.cfg.Cluster, Epoch: i.cfg.Epoch,
		Body: paxos.InventoryRequest{Round: i.round, ForCaller: true, Prefix: i.bucket.Prefix(), From: from}}})
}

// End ends it.
func (i *Inventories) End() { i.bucket.store.inspections.end(i.round) }

// Finals returns the entries that keys hold for ever, as far as this node knows, and nil for the
// others. It remembers nothing, so a long listing does not push out what is read often.
func (b *Bucket) Finals(keys []paxos.Key) []*paxos.Entry {
	held := make([]*paxos.Entry, len(keys))
	b.store.View(func(v machine.View) {
		for i, key := range keys {
			held[i] = v.Final(key)
		}
	})
	for i, key := range keys {
		if held[i] == nil {
			if e, final := b.learned.get(key); final {
				held[i] = e
			}
		}
	}
	return held
}

// GetUncached reads the entry of a key and leaves it out of the cache, unless the key was cached before.
func (b *Bucket) GetUncached(ctx context.Context, key paxos.Key) (paxos.Result, error) {
	before, _ := b.learned.get(key)
	r, err := b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key}, Retry)
	if before == nil {
		b.learned.release(key, r.Entry)
	}
	return r, err
}

// release forgets an entry if it is the one that is remembered.
func (l *learned) release(key paxos.Key, e *paxos.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e != nil && l.entries[key] == e {
		l.forget(key, e)
	}
}

// A place in a listing of a bucket goes to callers as bytes: the slot, and the canonical form of
// the key. Nothing is the beginning.

// Cursor is a place as bytes.
func (b *Bucket) Cursor(p paxos.Place) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(p.Slot)), strings.TrimPrefix(string(p.Key), b.prefix)...)
}

// Place is the reverse of Cursor. ok is false if no listing gave these bytes.
func (b *Bucket) Place(cursor []byte) (p paxos.Place, ok bool) {
	if len(cursor) == 0 {
		return p, true
	}
	if len(cursor) < 2 {
		return p, false
	}
	p.Slot = int(binary.BigEndian.Uint16(cursor))
	if len(cursor) > 2 {
		p.Key = paxos.Key(b.prefix + string(cursor[2:]))
	}
	return p, p.Slot < paxos.Slots && (p.Key == "" || paxos.SlotOf(p.Key) == p.Slot)
}
