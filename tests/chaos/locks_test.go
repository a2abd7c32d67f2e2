//go:build linux

package chaos

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// number is what a lock protects. It refuses a lower token than it has seen, as Lock asks of every resource.
type number struct {
	mu      sync.Mutex
	token   uint64
	value   int
	refused []refusal
}

// refusal is that of a holder on machine at, who asked for the lock at from, and was refused at to.
type refusal struct {
	at       int
	from, to int64
}

// takeTurns makes the nodes take a lock in turns, and count up the number that it protects.
func (w *world) takeTurns() {
	n := new(number)
	for i := range uint64(4) {
		w.every(30+i, 10*time.Millisecond, func(r *rand.Rand) { w.countUp(r, n) })
	}
	w.t.Cleanup(func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		w.t.Logf("%d turns with the lock, %d late uses refused", n.value, len(n.refused))
		require.Positive(w.t, n.value)
		for _, r := range n.refused {
			require.True(w.t, w.mayLoseLock(r.at, r.from, r.to), "a lock was lost though nothing was wrong: %+v", r)
		}
	})
}

// countUp reads the number, and writes the next one after a while, even if its node has lost the lock meanwhile.
func (w *world) countUp(r *rand.Rand, n *number) {
	const patience = time.Minute // more than any pause: a lock that only its node knows of would stay
	node, at := w.anyNode(r)
	if node == nil || w.t.Failed() {
		return
	}
	n.mu.Lock()
	asked, earlier := now(), n.token
	n.mu.Unlock()
	var token uint64
	if node.Agent.Call("Lock", time.Second, &token, patience) != nil {
		return
	}
	defer func() { _ = node.Agent.Call("Unlock", token, &struct{}{}, patience) }()
	assert.Greater(w.t, token, earlier, "a later holder of a lock has no higher token")
	read := 0
	for _, write := range []bool{false, true} {
		time.Sleep(pause(r, 10*time.Millisecond<<r.IntN(7))) // long enough for others to get a lock that was lost
		n.mu.Lock()
		switch {
		case token < n.token:
			n.refused = append(n.refused, refusal{at, asked, now()})
		case write:
			assert.Equal(w.t, read, n.value, "an update was lost: two held a lock at once")
			n.value = read + 1
		default:
			read = n.value
		}
		n.token = max(n.token, token)
		n.mu.Unlock()
	}
}

// requireWaitersServed has several clients on every node wait for the lock at once, after all faults have healed. The
// faults and the canceled waits must have left nothing behind that blocks one of them.
func (w *world) requireWaitersServed() {
	const clients, turns, timeout = 2, 10, 20 * time.Second
	var all sync.WaitGroup
	for _, h := range w.hosts {
		for range clients {
			all.Go(func() {
				for range turns {
					var token uint64
					if !assert.NoError(w.t, h.node.Agent.Call("Lock", timeout, &token, 2*timeout), "a waiter is not served on machine %d", h.index) {
						return
					}
					assert.NoError(w.t, h.node.Agent.Call("Unlock", token, &struct{}{}, timeout))
				}
			})
		}
	}
	all.Wait()
}
