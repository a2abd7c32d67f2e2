package driver

import (
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A MemberQuery sends read-only requests to the members of one configuration, outside any operation
// of the proposer.
type MemberQuery struct {
	// Replies receives the replies. Those that do not fit into its buffer are dropped.
	Replies <-chan paxos.Envelope

	driver *Driver
	cfg    *paxos.Config
	round  uint64
}

// QueryMembers returns a MemberQuery, which the caller must close.
func (d *Driver) QueryMembers(cfg *paxos.Config) *MemberQuery {
	replies := make(chan paxos.Envelope, 2*len(cfg.Seats))
	return &MemberQuery{Replies: replies, driver: d, cfg: cfg, round: d.replies.register(replies)}
}

// Inspect requests the acceptor state of a key from every directly connected member, including the
// local one. The request is the same as for a read, and the replies are of type paxos.Answer. It
// returns the number of those members.
func (q *MemberQuery) Inspect(key paxos.Key) (queried int) {
	d, request := q.driver, paxos.Query{Key: key, Round: q.round, ForCaller: true}
	for _, member := range q.cfg.Members() {
		if member == d.Self() {
			queried++
		} else if d.peers.Has(member.Name) {
			queried++
			d.peers.Enqueue(member.Name, new(q.envelope(member, request)))
		}
	}
	d.step(func(n *machine.Node, out *paxos.Output) { n.QueryLocal(now(), request, out) })
	return queried
}

// RequestInventory requests a member's keys that have a prefix, starting at a cursor. The member
// may omit those that paths does not select, unless that is nil. The reply is of type
// paxos.Inventory.
func (q *MemberQuery) RequestInventory(member paxos.NodeID, prefix paxos.Key, paths paxos.Paths, from paxos.Cursor) {
	request := paxos.InventoryRequest{Round: q.round, ForCaller: true, Prefix: prefix, From: from}
	var body paxos.Body = request
	if paths != nil {
		q.driver.View(func(v machine.View) { body = v.InventoryRequest(member.Name, request, paths) })
	}
	q.driver.post([]paxos.Envelope{q.envelope(member, body)})
}

// RequestRange requests keys in key order from a member that serves prefixes. The reply is of type
// paxos.Range.
func (q *MemberQuery) RequestRange(member paxos.NodeID, request paxos.RangeRequest) {
	request.Round = q.round
	q.driver.post([]paxos.Envelope{q.envelope(member, request)})
}

// RequestCount sends a request to a member that serves counts. The reply is of type paxos.Counted.
func (q *MemberQuery) RequestCount(member paxos.NodeID, request paxos.CountRequest) {
	request.Round = q.round
	q.driver.post([]paxos.Envelope{q.envelope(member, request)})
}

// ByPrefixSupport separates the members that serve the messages of paxos.CapPrefix from the others.
func (d *Driver) ByPrefixSupport(members []paxos.NodeID) (serving, others []paxos.NodeID) {
	d.View(func(v machine.View) {
		for _, m := range members {
			if v.ServesPrefixes(m.Name) {
				serving = append(serving, m)
			} else {
				others = append(others, m)
			}
		}
	})
	return serving, others
}

// Close stops the delivery of replies.
func (q *MemberQuery) Close() { q.driver.replies.unregister(q.round) }

func (q *MemberQuery) envelope(to paxos.NodeID, body paxos.Body) paxos.Envelope {
	return paxos.Envelope{From: q.driver.ProposerID(), To: to, Cluster: q.cfg.Cluster, Epoch: q.cfg.Epoch, Body: body}
}

// replyRouter delivers replies to the open MemberQuery that has their round.
type replyRouter struct {
	mu      sync.Mutex
	last    uint64
	waiting map[uint64]chan<- paxos.Envelope
}

func (r *replyRouter) register(replies chan<- paxos.Envelope) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting = make(map[uint64]chan<- paxos.Envelope)
	}
	r.last++
	r.waiting[r.last] = replies
	return r.last
}

func (r *replyRouter) unregister(round uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.waiting, round)
}

// route reports whether env is a reply to a MemberQuery, and if so delivers it without blocking.
func (r *replyRouter) route(env *paxos.Envelope) bool {
	if !machine.ForCaller(env.Body) {
		return false
	}
	round := uint64(0)
	switch m := env.Body.(type) {
	case paxos.Inventory:
		round = m.Round
	case paxos.Range:
		round = m.Round
	case paxos.Counted:
		round = m.Round
	case paxos.Answer:
		round = m.Round
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case r.waiting[round] <- *env:
	default: // the query is closed, or its buffer is full
	}
	return true
}
