package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// drawTransactions draws the faults of another profile, and replaces its clients by ones that run
// package txn. Half of the schedules have enough members for provisional votes.
func drawTransactions(seed uint64, r *rand.Rand) Options {
	o := Draw([...]Profile{Main, Main, Rounds, Seats, Merges, Disk}[r.IntN(6)], seed)
	o.Keys, o.Clients, o.Calls = 2+r.IntN(3), 0, 8<<r.IntN(3)
	o.Transactors, o.PlainClients, o.TimerRate = 2+r.IntN(3), r.IntN(4), 1<<r.IntN(6)
	o.Duration, o.Delay, o.Tied = 1000+r.Int64N(1500), 2+r.Int64N(3), o.Tied*r.Float64()
	if r.IntN(2) == 0 { // more transactions finish without long delays
		o.Late, o.Sync = 8*o.Delay, min(o.Sync, o.Delay)
	}
	o.FaultInterval <<= r.IntN(4) // a transaction needs a quorum for many round trips
	if r.IntN(2) == 0 {
		o.Size, o.Provisional, o.Uncommitted = 4+min(r.IntN(4), 1), true, r.IntN(2) == 0
	}
	if r.IntN(3) > 0 { // otherwise no watch resolves intents before the sweeps do
		o.Watchers, o.Listers, o.HasHolders = 1+r.IntN(6), r.IntN(4), r.IntN(2) == 0
	}
	o.Grows = o.Size == 1
	return o
}

// pauseKey is the internal key that transactions read to detect a backup.
const pauseKey = "pause"

// transactions is the part of the world that only schedules with transactions have.
type transactions struct {
	goroutines *goroutines
	// internalKeys has pauseKey and the keys of all records.
	internalKeys []paxos.Key
	// requested has the swaps and deletes that goroutines have started.
	requested map[requestedSwap]bool
	// seen has the last entry of each key that a client has received, or nil.
	seen  [maxKeys]*paxos.Entry
	calls []*txnCall
}

type requestedSwap struct {
	key   paxos.Key
	rev   paxos.Rev
	value paxos.Value
}

func newTransactions(w *world) *transactions {
	return &transactions{goroutines: newGoroutines(w), internalKeys: []paxos.Key{pauseKey},
		requested: make(map[requestedSwap]bool)}
}

// storedKeys returns all keys that an acceptor may store.
func (w *world) storedKeys() []paxos.Key {
	if w.txns == nil {
		return w.keys
	}
	return slices.Concat(w.keys, w.txns.internalKeys)
}

// isTxnKey reports whether transactions use a key, so that its values can repeat.
func (w *world) isTxnKey(key paxos.Key) bool {
	return w.txns != nil && !slices.Contains(w.keys[w.opt.Keys:], key)
}

const (
	// timerInterval is the resolution of the goroutines' timers, in simulated milliseconds.
	timerInterval = 4
	// idleTimerRate is the Options.TimerRate after the last call. It shortens the wait for sweeps.
	idleTimerRate = 16
)

// runTimers periodically advances the clock of the goroutines, and cancels the operations whose
// contexts are done.
func (w *world) runTimers() {
	rate := 1 // progress depends on timeouts that suit the network
	if w.faulty {
		rate = w.opt.TimerRate
	} else if w.pending == 0 {
		rate = idleTimerRate
	}
	w.txns.goroutines.advance(time.Duration(rate) * timerInterval * time.Millisecond)
	for _, h := range w.hosts {
		if l := h.running; l != nil && !l.paused {
			l.store.cancelIf(context.Cause)
		}
	}
	w.after(timerInterval, w.runTimers)
}
