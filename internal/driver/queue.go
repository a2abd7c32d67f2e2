package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Waiters returns the number of clients that are queued on this node.
func (d *Driver) Waiters() (n int) {
	d.View(func(machine.View) { n = d.watches.Waiters() })
	return n
}

// AddWaiter appends a waiter to the queue of its key. seen is the entry that its put has found, or zero if it has not
// put yet. HasMachine must be true, and the caller must call RemoveWaiter.
func (d *Driver) AddWaiter(w *watch.Waiter, seen paxos.Rev) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.watches.AddWaiter(now(), w, seen, out) })
}

// Requeue ends the turn of a waiter whose put has found the entry seen.
func (d *Driver) Requeue(w *watch.Waiter, seen paxos.Rev) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.watches.Requeue(now(), w, seen, out) })
}

// RemoveWaiter removes a waiter from its queue. acquired is the entry that its put has created, or zero.
func (d *Driver) RemoveWaiter(w *watch.Waiter, acquired paxos.Rev) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.watches.RemoveWaiter(now(), w, acquired, out) })
}
