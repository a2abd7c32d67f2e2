package confirm

import (
	"cmp"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Tracker follows the entries of a node's holders and lookouts. It learns of erasures from the node
// and its feeds, and polls the members for confirmations.
type Tracker struct {
	node  *machine.Node
	feeds *watch.Feeds
	// localValidity is how long a confirmation counts for a holder on this node, in milliseconds.
	localValidity int64
	isGeneration  func(paxos.Tie) bool

	byKey  containers.Map[paxos.Key, *followerList]
	serial uint64
	// unwatched are the followers that wait for their watchAt, oldest first.
	unwatched []*follower

	groups []*group
	// lastGroup is the number of the newest group.
	lastGroup uint64
	// nextCheck is when to poll the groups again, in milliseconds.
	nextCheck int64
	// size is the last result of effectiveSize. adoptedAt is when this node adopted its
	// configuration, in milliseconds.
	size      int
	adoptedAt int64

	// lookoutLosses and vacated are the results for the lock queue that have not been taken.
	lookoutLosses []paxos.LossNotice
	vacated       []paxos.Key
}

// NewTracker returns the tracker of a node. validity is half of the silence timeout, in
// milliseconds. isGeneration reports whether a tie is to the generation of a bucket, which is
// erased only on request; it may be nil.
func NewTracker(n *machine.Node, feeds *watch.Feeds, validity int64, isGeneration func(paxos.Tie) bool) *Tracker {
	return &Tracker{node: n, feeds: feeds, localValidity: validity, isGeneration: isGeneration}
}

// AddHolder registers a holder. contended reports whether its key has waiters: see TakeVacated. The
// output of this call may already contain the holder's notices.
func (t *Tracker) AddHolder(now int64, h *Holder, contended bool, out *paxos.Output) {
	h.contended = contended
	t.add(now, &h.follower, out)
}

// RemoveHolder unregisters a holder. It does nothing if the holder was already notified of a loss,
// or removed.
func (t *Tracker) RemoveHolder(now int64, h *Holder) { t.remove(now, &h.follower) }

// AddLookout registers a lookout. This call causes no loss.
func (t *Tracker) AddLookout(now int64, l *Lookout, out *paxos.Output) { t.add(now, &l.follower, out) }

// RemoveLookout unregisters a lookout. It does nothing if the lookout was already lost.
func (t *Tracker) RemoveLookout(now int64, l *Lookout) { t.remove(now, &l.follower) }

// TakeLookoutLosses returns the losses of lookouts since the last call.
func (t *Tracker) TakeLookoutLosses() (losses []paxos.LossNotice) {
	losses, t.lookoutLosses = t.lookoutLosses, nil
	return losses
}

// MarkContended records that the key of its current holders has waiters.
func (t *Tracker) MarkContended(key paxos.Key) {
	t.byKey.Items[key].each(func(o *follower) { o.contended = !o.isLookout })
}

// TakeVacated returns the keys of the contended holders that were removed or lost since the last
// call.
func (t *Tracker) TakeVacated() (keys []paxos.Key) {
	keys, t.vacated = t.vacated, nil
	return keys
}

// IsIdle reports whether no key is followed.
func (t *Tracker) IsIdle() bool { return len(t.byKey.Items) == 0 }

func (t *Tracker) add(now int64, o *follower, out *paxos.Output) {
	t.serial++
	o.serial = t.serial
	if o.Key == "" {
		t.joinUnknown(o, out)
		return
	}
	if !t.isRemote(o) {
		o.confirm(out)
	}
	l := t.byKey.Items[o.Key]
	if l == nil {
		l = &followerList{}
		t.byKey.Set(o.Key, l)
	}
	l.add(o)
	if o.Ties != nil && t.isRemote(o) {
		t.joinRemote(now, o, o.Ties, out)
	}
	held := t.node.Acceptor.Holds(o.Key, o.Rev)
	// In these cases the node would learn of the loss too late, or never, without a watch.
	if !t.node.Member.Voting() || held != nil && earliestDeadline(held.Ties) != 0 || held == nil && t.isRemote(o) {
		t.watchKey(now, o, out)
		return
	}
	if t.isRemote(o) && !o.tiesKnown {
		t.joinRemote(now, o, held.Ties, out)
	}
	if held == nil && t.node.Member.Serves() && !(o.mayLag && t.lagsBehind(o)) { // the entry may be erased already
		o.read(out)
	}
	o.watchAt = now + WatchDelay
	t.unwatched = append(t.unwatched, o)
}

// lagsBehind reports whether the local acceptor stores a predecessor of a follower's entry. The
// entry is then usually in flight, and its erasure follows. A read would find the members in
// disagreement, and its round would preempt the next put.
func (t *Tracker) lagsBehind(o *follower) bool {
	e := t.node.Acceptor.Entry(o.Key)
	return e != nil && e.Rev.Less(o.Rev)
}

// joinRemote adds a remote holder to its group. It is blocked until it is confirmed, so the group
// is polled at once.
func (t *Tracker) joinRemote(now int64, o *follower, ties []paxos.Tie, out *paxos.Output) {
	t.joinKnown(o, ties, out)
	if o.group != nil {
		t.poll(now, o.group, out)
	}
}

func (t *Tracker) remove(now int64, o *follower) {
	if o.removed {
		return
	}
	o.removed = true
	t.leave(now, o)
	if o.watch != nil {
		t.feeds.Unsubscribe(o.watch)
	}
	if l := t.byKey.Items[o.Key]; l != nil {
		l.remove(o)
		if len(l.items) == 0 {
			t.byKey.Delete(o.Key)
		}
	}
	if o.contended {
		t.vacated = append(t.vacated, o.Key)
	}
	for len(t.unwatched) > 0 && t.unwatched[0].removed {
		t.unwatched = t.unwatched[1:]
	}
}

// notifyLoss removes a follower and reports its loss.
func (t *Tracker) notifyLoss(now int64, o *follower, erased bool, out *paxos.Output) {
	t.remove(now, o)
	loss := paxos.LossNotice{Client: o.client, Erased: erased}
	if o.isLookout {
		t.lookoutLosses = append(t.lookoutLosses, loss)
		return
	}
	out.Losses = append(out.Losses, loss)
}

// watchKey subscribes to a follower's key, and adds the follower to its group.
func (t *Tracker) watchKey(now int64, o *follower, out *paxos.Output) {
	if o.removed || o.watch != nil {
		return
	}
	switch e := t.node.Acceptor.Holds(o.Key, o.Rev); {
	case o.tiesKnown:
	case e != nil:
		t.joinKnown(o, e.Ties, out)
	default:
		t.joinUnknown(o, out)
	}
	o.watch = watch.NewStateSubscriber(o, o.Key)
	t.feeds.Subscribe(now, o.Prefix, o.watch, out)
}

// watchDueKeys calls watchKey for the followers whose watchAt is at or before until.
func (t *Tracker) watchDueKeys(now, until int64, out *paxos.Output) {
	for len(t.unwatched) > 0 && t.unwatched[0].watchAt <= until {
		o := t.unwatched[0]
		t.unwatched[0] = nil
		t.unwatched = t.unwatched[1:]
		t.watchKey(now, o, out)
	}
}

// CheckWatched checks the followers whose keys have had an event in the feeds. It notifies those
// whose tenures have ended, regroups those whose ties are now known, and follows renewals.
func (t *Tracker) CheckWatched(now int64, out *paxos.Output) {
	var changed []*follower
	for _, client := range t.feeds.TakeChanged() {
		changed = append(changed, client.(*follower))
	}
	slices.SortFunc(changed, func(a, b *follower) int { return cmp.Compare(a.serial, b.serial) })
	for _, o := range changed {
		switch e, known := o.watch.Latest(); {
		case o.removed || !known:
		case !e.Covers(o.Rev):
			t.notifyLoss(now, o, true, out)
		case !o.tiesKnown:
			t.regroup(now, o, e.Ties, out)
		default:
			t.renew(o, e)
		}
	}
}

// OnLearned notifies the followers of a key whose tenures a chosen entry ends, and follows a
// renewal.
func (t *Tracker) OnLearned(now int64, l paxos.Learned, out *paxos.Output) {
	if l.Cluster != t.node.Member.Config().Cluster {
		return
	}
	t.byKey.Items[l.Key].each(func(o *follower) {
		if l.Entry.Supersedes(o.Rev) {
			t.notifyLoss(now, o, true, out)
		} else if l.Entry.Covers(o.Rev) {
			t.adoptDeadline(o, l.Entry)
			t.renew(o, l.Entry)
		}
	})
}

// OnMissed starts to watch a key whose chosen entry this node does not store, because its followers
// might otherwise not learn of an erasure.
func (t *Tracker) OnMissed(now int64, m paxos.Chosen, out *paxos.Output) {
	t.byKey.Items[m.Key].each(func(o *follower) {
		if o.Rev.Less(m.Ballot) {
			t.watchKey(now, o, out)
		}
	})
}

// readFlag marks the serials of the gets that run for a follower instead of a feed.
const readFlag = 1 << 63

// read requests a get of the follower's key.
func (o *follower) read(out *paxos.Output) {
	out.Reads = append(out.Reads, paxos.Read{Key: o.Key, Serial: readFlag | o.serial})
}

// OwnsRead reports whether a Tracker has requested a read.
func OwnsRead(r paxos.Read) bool { return r.Serial >= readFlag }

// OnReadResult handles the result of the get that was started for a follower. ok is false if the
// get failed.
func (t *Tracker) OnReadResult(now int64, r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	t.byKey.Items[r.Key].each(func(o *follower) {
		switch {
		case readFlag|o.serial != r.Serial:
		case ok && (result.Kind == paxos.NotFound || result.Entry != nil && result.Entry.Supersedes(o.Rev)):
			t.notifyLoss(now, o, true, out)
		default:
			t.watchKey(now, o, out)
		}
	})
}

// OnPeerDown watches the keys of all followers and checks their groups at once, because a closed
// connection can make an entry erasable without a timeout.
func (t *Tracker) OnPeerDown(now int64, out *paxos.Output) {
	t.watchDueKeys(now, math.MaxInt64, out)
	t.nextCheck = 0
}

// Due returns when Tick next has work, or math.MaxInt64.
func (t *Tracker) Due() int64 {
	at := int64(math.MaxInt64)
	if len(t.unwatched) > 0 {
		at = t.unwatched[0].watchAt
	}
	if len(t.groups) > 0 {
		at = min(at, t.nextCheck)
	}
	return at
}

// Tick starts the watches and polls that are due, and notifies the followers whose confirmations
// have expired.
func (t *Tracker) Tick(now int64, out *paxos.Output) {
	t.watchDueKeys(now, now, out)
	if t.nextCheck <= now {
		t.pollGroups(now, out)
	}
}
