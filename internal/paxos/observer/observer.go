package observer

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/lockqueue"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// observer implements machine.Observer. It passes each notification of the node to the protocols
// that need it.
type observer struct {
	node *machine.Node
	// now is the elapsed time of the current input.
	now       int64
	feeds     *watch.Feeds
	tracker   *confirm.Tracker
	responder *confirm.Responder
	locks     *lockqueue.Locks
}

// propagate passes the results of each protocol to the next: from the feeds to the tracker, and on
// to the lock queue.
func (o *observer) propagate(out *paxos.Output) {
	o.tracker.CheckWatched(o.now, out)
	o.locks.FollowTracker(o.now, out)
}

func (o *observer) OnLearned(l paxos.Learned, out *paxos.Output) {
	o.locks.OnLearned(l, out)
	if o.feeds.IsIdle() && o.tracker.IsIdle() {
		return
	}
	o.tracker.OnLearned(o.now, l, out)
	o.feeds.OnLearned(l, out)
	o.propagate(out)
}

func (o *observer) OnMissed(m paxos.Chosen, out *paxos.Output) {
	o.locks.OnMissed(m, out)
	o.tracker.OnMissed(o.now, m, out)
	o.feeds.OnMissed(m, out)
	o.propagate(out)
}

func (o *observer) OnMessage(env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.Inventory:
		o.feeds.OnInventory(o.now, env, m, out)
	case paxos.HeartbeatReply:
		o.tracker.OnHeartbeatReply(o.now, env, m, out)
	case paxos.Confirmed:
		o.tracker.OnConfirmed(o.now, env, m, out)
	case paxos.Confirm:
		o.responder.OnConfirm(o.now, env, m, out)
	default:
		o.locks.OnMessage(o.now, env, out)
	}
	o.propagate(out)
}

func (o *observer) onReadResult(r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	if confirm.OwnsRead(r) {
		o.tracker.OnReadResult(o.now, r, result, ok && result.Kind != paxos.Damaged, out)
	} else {
		o.feeds.OnReadResult(r, result, ok, out)
	}
	o.propagate(out)
}

func (o *observer) OnAdopted(out *paxos.Output) {
	o.feeds.OnAdopted(out)
	o.tracker.OnAdopted(o.now)
	o.responder.OnAdopted(o.now, out)
	o.locks.OnAdopted(o.now, out)
}

func (o *observer) OnPeerDown(name string, out *paxos.Output) {
	o.feeds.OnPeerDown(name, out)
	o.tracker.OnPeerDown(o.now, out)
	o.locks.OnPeerDown(o.now, name, out)
}

func (o *observer) OnErasureVote(key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	o.locks.OnErasureVote(o.now, key, rev, out)
}

func (o *observer) HasCandidate(key paxos.Key) bool { return o.locks.AwaitsErasureVote(key) }

func (o *observer) HasLocalCandidate(key paxos.Key) bool { return o.locks.ReplacesEntry(key) }

func (o *observer) HasTurn(key paxos.Key) bool { return o.locks.HasTurn(key) }

func (o *observer) Tick(out *paxos.Output) {
	o.responder.Tick(o.now)
	o.locks.Tick(o.now, out)
	o.tracker.Tick(o.now, out)
	o.feeds.Tick(o.now, out)
	o.propagate(out)
}

// Due converts from the elapsed time to the node's monotonic time.
func (o *observer) Due() int64 {
	at := min(o.feeds.Due(), o.tracker.Due(), o.responder.Due(), o.locks.Due())
	if at == math.MaxInt64 {
		return at
	}
	return at - o.now + o.node.Monotonic()
}
