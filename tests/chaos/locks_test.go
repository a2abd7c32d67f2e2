//go:build linux

package chaos

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The kinds of clients that compete for the lock.
const (
	goHolder     = "Go"
	erlangHolder = "Erlang"
	httpHolder   = "HTTP"
)

// lockWait is how long a client waits for the lock.
const lockWait = time.Second

// number is what a lock protects. It refuses a lower token than it has seen, as Lock asks of every
// resource.
type number struct {
	mu      sync.Mutex
	token   uint64
	value   int
	refused []refusal
	// turns counts the increments by the kind of holder. It has every kind that competes.
	turns map[string]int
}

// A hold is a lock that a client has acquired.
type hold struct {
	token  uint64
	unlock func()
	// mayBeLost reports whether the finished record allows a loss of the lock between two times.
	mayBeLost func(from, to int64) bool
}

// refusal is that of a holder that asked for the lock at from, and was refused at to.
type refusal struct {
	*hold
	holder   string
	from, to int64
}

// takeTurns makes the nodes and the Erlang clients take a lock in turns, and count up the number
// that it protects. The clients of useSessions join them.
func (w *world) takeTurns(erlang []library) {
	w.number.turns = map[string]int{goHolder: 0, httpHolder: 0}
	if len(erlang) > 0 {
		w.number.turns[erlangHolder] = 0
	}
	for i := range uint64(4) {
		w.every(30+i, 10*time.Millisecond, func(r *rand.Rand) { w.countUp(r, goHolder, func() *hold { return w.lockInGo(r) }) })
	}
	for i, l := range erlang {
		w.every(34+uint64(i), 10*time.Millisecond, func(r *rand.Rand) { w.countUp(r, erlangHolder, l.lock) })
	}
}

// awaitTurns lets the clients run until each kind has had a turn, because most waits in the long
// queue time out.
func (w *world) awaitTurns() {
	expect.Within(time.Minute, func() bool {
		w.number.mu.Lock()
		defer w.number.mu.Unlock()
		return w.t.Failed() || !slices.Contains(slices.Collect(maps.Values(w.number.turns)), 0)
	})
}

// finishTurns returns the findings about the lock. The clients must have stopped.
func (w *world) finishTurns() (findings []string) {
	n := &w.number
	w.t.Logf("%d turns with the lock: %v; %d late uses refused", n.value, n.turns, len(n.refused))
	for holder, turns := range n.turns {
		if turns == 0 {
			findings = append(findings, fmt.Sprintf("%s: no holder in %s has had a turn with the lock", noWork, holder))
		}
	}
	for _, r := range n.refused {
		if !r.mayBeLost(r.from, r.to) {
			findings = append(findings, fmt.Sprintf("a lock was lost though nothing was wrong: token %d in %s [%s, %s]\n%s",
				r.token, r.holder, seconds(r.from), seconds(r.to), w.excerpt(nil)))
		}
	}
	return findings
}

// lockInGo acquires the lock on a random node, or returns nil.
func (w *world) lockInGo(r *rand.Rand) *hold {
	const patience = time.Minute // more than any pause: a lock that only its node knows of would stay
	node, at := w.anyNode(r)
	h := &hold{mayBeLost: func(from, to int64) bool { return w.mayLoseLock(at, from, to) }}
	if node == nil || node.Agent.Call("Lock", lockWait, &h.token, patience) != nil {
		return nil
	}
	h.unlock = func() { _ = node.Agent.Call("Unlock", h.token, &struct{}{}, patience) }
	return h
}

// lock acquires the lock, or returns nil. The evaluator keeps the lock's process in its dictionary.
func (l library) lock() *hold {
	token, err := strconv.ParseUint(l.node.Eval(`(fun({ok, Lock, {Token, _, _}}) -> put(lock, Lock), Token; (Error) -> Error end)(
		paxos_kv:lock(<<%q>>, [rev, {on_loss, notify}, {timeout, %d}]))`, agent.LockKey, lockWait.Milliseconds()), 10, 64)
	if err != nil {
		return nil
	}
	return &hold{token: token, unlock: func() { l.node.Eval("paxos_kv:unlock(erase(lock), %d)", lockWait.Milliseconds()) },
		mayBeLost: func(from, to int64) bool { return l.w.mayLoseLock(l.w.nodes, from, to) }}
}

// countUp acquires the lock with a function that returns nil if it fails. It reads the number, and
// writes the next one after a while, even if the lock was lost meanwhile.
func (w *world) countUp(r *rand.Rand, holder string, lock func() *hold) {
	if w.t.Failed() {
		return
	}
	n := &w.number
	n.mu.Lock()
	asked, earlier := now(), n.token
	n.mu.Unlock()
	h := lock()
	if h == nil {
		return
	}
	defer h.unlock()
	token := h.token
	assert.Greater(w.t, token, earlier, "a later holder of a lock has no higher token, in %s", holder)
	read := 0
	for _, write := range []bool{false, true} {
		time.Sleep(pause(r, 10*time.Millisecond<<r.IntN(7))) // long enough for others to get a lock that was lost
		n.mu.Lock()
		switch {
		case token < n.token:
			n.refused = append(n.refused, refusal{h, holder, asked, now()})
		case write:
			assert.Equal(w.t, read, n.value, "an update was lost: two held a lock at once")
			n.value = read + 1
			n.turns[holder]++
		default:
			read = n.value
		}
		n.token = max(n.token, token)
		n.mu.Unlock()
	}
}

// requireWaitersServed has several clients on every node wait for the lock at once, after all
// faults have healed. The faults and the canceled waits must have left nothing behind that blocks
// one of them.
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
