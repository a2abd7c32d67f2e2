package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/lockqueue"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A Waiter is a local client in the lock queue of a key.
type Waiter struct {
	// Prefix is the key prefix of the bucket.
	Prefix, Key paxos.Key
	// OnTurn is called when the waiter should put the key. It must not block or call the driver.
	// The client reports the result with Requeue or RemoveWaiter.
	OnTurn func()
	// Resumes is as in lockqueue.Waiter.
	Resumes uint64

	queued lockqueue.Waiter
}

// Waiters returns the number of clients that are queued on this node.
func (d *Driver) Waiters() (n int) {
	d.View(func(machine.View) { n = d.observer.Waiters() })
	return n
}

// AddWaiter adds a waiter to the queue of its key. seen is the entry that its put has found, or
// zero if it has not put yet. HasMachine must be true, and the caller must call RemoveWaiter.
func (d *Driver) AddWaiter(w *Waiter, seen paxos.Rev) {
	w.queued = lockqueue.Waiter{Prefix: w.Prefix, Key: w.Key, Client: w, Resumes: w.Resumes}
	d.step(func(_ *machine.Node, out *paxos.Output) { d.observer.AddWaiter(now(), &w.queued, seen, out) })
}

// TimestampOf returns the place of a waiter in its queue, or 0 if the driver has stopped.
func (d *Driver) TimestampOf(w *Waiter) (timestamp uint64) {
	d.stepAndWait(func(*machine.Node, *paxos.Output) { timestamp = w.queued.Timestamp() })
	return timestamp
}

// Requeue ends the turn of a waiter whose put has found the entry seen.
func (d *Driver) Requeue(w *Waiter, seen paxos.Rev) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.observer.Requeue(now(), &w.queued, seen, out) })
}

// RemoveWaiter removes a waiter from its queue. acquired is the entry that its put has created, or
// zero.
func (d *Driver) RemoveWaiter(w *Waiter, acquired paxos.Rev) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.observer.RemoveWaiter(now(), &w.queued, acquired, out) })
}
