package txn

import (
	"context"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Only the plan shows which keys an attempt writes. So the attempt is prepared before it joins
// their queues, and again if the attempts before it may have changed its keys.

// maxPrepareTime is how long an attempt keeps its keys while it is prepared again. That may wait
// for the caller's function, a tie or another node's intent, for which no other attempt should
// wait.
const maxPrepareTime = 10 * time.Millisecond

// enqueue returns once no other attempt of this node writes the keys that this one writes. A slow
// plan is not called again, because its keys would be passed on meanwhile.
func (a *attempt) enqueue(ctx context.Context) error {
	hasWaited, err := a.takeWrittenKeys(ctx)
	if err != nil || a.planTime >= maxPrepareTime || !hasWaited && !a.isOutdated() {
		return err
	}
	err = a.prepareAgain(ctx)
	if err != nil || a.refusal == nil && a.node.queues.has(a.place, a.writtenKeys()) {
		return err
	}
	a.node.queues.leave(a.place)
	if a.refusal == nil {
		_, err = a.takeWrittenKeys(ctx)
	}
	return err
}

// takeWrittenKeys waits in the queues. A transaction keeps its sequence number, so a later attempt,
// which may have permits that other nodes wait for, goes before the transactions that arrived after
// it.
func (a *attempt) takeWrittenKeys(ctx context.Context) (hasWaited bool, err error) {
	keys := a.writtenKeys()
	if len(keys) == 0 {
		return false, nil
	}
	if a.sequence == 0 {
		a.sequence = a.node.lastSequence.Add(1)
	}
	a.place = &place{sequence: a.sequence, keys: keys}
	if ready := a.node.queues.join(a.place); ready != nil {
		return true, a.bucket.AwaitQueue(ctx, ready)
	}
	return false, nil
}

func (a *attempt) writtenKeys() []paxos.Key {
	keys := make([]paxos.Key, 0, len(a.steps))
	for _, k := range a.keys {
		if k.write != nil {
			keys = append(keys, k.key)
		}
	}
	slices.Sort(keys)
	return keys
}

// isOutdated reports whether this node has learned a later entry of a written key since its read.
func (a *attempt) isOutdated() bool {
	return slices.ContainsFunc(a.keys, func(k *keyState) bool {
		return k.write != nil && revOf(k.found).Less(revOf(a.bucket.Known(k.key)))
	})
}

// prepareAgain repeats prepare, and passes the keys on if that is slow.
func (a *attempt) prepareAgain(ctx context.Context) error {
	queues, place := &a.node.queues, a.place
	timer := time.AfterFunc(maxPrepareTime, func() { queues.leave(place) })
	defer timer.Stop()
	*a = attempt{transaction: a.transaction, place: place}
	return a.prepare(ctx)
}

// awaitWriters waits for the attempts of this node that are writing unread keys. The node then
// knows the new entries, whereas gets would poll the intents. It takes no place, so readers do not
// wait for each other.
func (a *attempt) awaitWriters(ctx context.Context) error {
	for _, ended := range a.node.queues.writers(a.keys) {
		if err := a.bucket.AwaitQueue(ctx, ended); err != nil {
			return err
		}
	}
	return nil
}
