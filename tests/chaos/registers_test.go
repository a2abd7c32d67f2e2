//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// A register is a mutable key that all clients put, swap, update, delete and read. Each write
// appends a unique suffix such as ".17" to the value that it replaces, so a value lists the writes
// that led to it.

const (
	// goClient is the name of the clients that use the Go API.
	goClient = "go"
	// minChanges is how many swaps and updates must succeed. Those after the last heal count too,
	// because a schedule may leave almost no time with a quorum.
	minChanges = 100
)

// registers has the calls on all registers.
type registers struct {
	// retrying are the clients that retry a call on another node.
	retrying []registerClient

	mu      sync.Mutex
	history []*operation
	// changes counts the swaps and updates that took effect.
	changes int
	// draws counts the calls of each slot. A slot moves to a new key every keyCalls calls.
	draws [3]int
	// last has the latest result that showed the state of a key, which may be outdated.
	last map[string]answer
}

// registerClient makes one call on a register at a time.
type registerClient struct {
	name string
	driver
	// every is the mean pause between its calls.
	every time.Duration
}

// registerKinds has each kind of call as often as it is likely.
var registerKinds = []operationKind{swapOp, swapOp, swapOp, swapOp, updateOp, updateOp, deleteOp, putOp, getOp, getOp}

// changeRegisters starts the clients in Go, and those that retry.
func (w *world) changeRegisters(retrying []registerClient) {
	w.registers.retrying, w.registers.last = retrying, make(map[string]answer)
	for i := range uint64(3) {
		c := registerClient{goClient, goAPI{w}, 15 * time.Millisecond}
		w.every(60+i, c.every, func(r *rand.Rand) {
			w.changeRegister(r, c, drawGoSlot(r), 100*time.Millisecond<<r.IntN(6))
		})
	}
	for i, c := range retrying {
		w.every(65+uint64(i), c.every, func(r *rand.Rand) {
			w.changeRegister(r, c, r.IntN(len(w.registers.draws)), callTimeout<<r.IntN(2))
		})
	}
}

// drawGoSlot returns the slot of a call in Go. These calls are frequent, and seldom use the last
// slot, so that the rev of a slow client is still current there.
func drawGoSlot(r *rand.Rand) int {
	switch n := r.IntN(32); {
	case n == 0:
		return 2
	case n < 8:
		return 1
	}
	return 0
}

// changeRegister makes a random call on the current key of a slot.
func (w *world) changeRegister(r *rand.Rand, c registerClient, slot int, timeout time.Duration) {
	all := &w.registers
	all.mu.Lock()
	key := fmt.Sprintf("r%d_%d", slot, all.draws[slot]/keyCalls)
	all.draws[slot]++
	all.mu.Unlock()
	w.callRegister(r, c, registerKinds[r.IntN(len(registerKinds))], key, timeout)
}

// callRegister makes a call and records it. A swap or a delete expects the last known entry, and
// becomes a put if there is none. It returns nil if the client has no such call.
func (w *world) callRegister(r *rand.Rand, c registerClient, kind operationKind, key string, timeout time.Duration) *operation {
	all := &w.registers
	all.mu.Lock()
	last := all.last[key]
	all.mu.Unlock()
	o := &operation{kind: kind, client: c.name, keyID: keyID{key: key}, timeout: timeout}
	if kind == swapOp || kind == deleteOp {
		o.target, o.over = last.rev, last.got
		if o.over == "" {
			o.kind = putOp
		}
	}
	if o.kind == putOp {
		o.tie = mutable
	}
	if o.kind != getOp && o.kind != deleteOp {
		o.value = fmt.Sprint(".", w.values.Add(1))
	}
	if !c.supports(o) {
		return nil
	}
	o.begin = now()
	o.answer = c.do(r, o)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.history = append(all.history, o)
	if o.isSwapOrUpdate() && o.tookEffect() {
		all.changes++
	}
	if o.succeeded() || o.outcome == changed {
		all.last[key] = o.answer
	}
	return o
}

func (o *operation) isSwapOrUpdate() bool { return o.kind == swapOp || o.kind == updateOp }

// awaitChanges gives the clients the time for minChanges, which takes longer on a loaded machine.
// finishRegisters reports if they have not reached it.
func (all *registers) awaitChanges() {
	expect.Within(expect.Timeout, func() bool {
		all.mu.Lock()
		defer all.mu.Unlock()
		return all.changes >= minChanges
	})
}

var outcomeNames = map[outcome]string{unknown: "indeterminate", found: "ok", absent: "not found", refused: "failed", changed: "changed"}

// finishRegisters has each retrying client lose a reply to each kind of change, reads all
// registers, and returns the findings. The scheduled faults must be over, and the clients stopped.
func (w *world) finishRegisters() (findings []string) {
	all, r, began := &w.registers, rand.New(rand.NewPCG(w.o.seed, 69)), time.Now()
	results := make(map[string]int)
	for _, o := range all.history {
		if o.isSwapOrUpdate() && o.begin < w.healed {
			results[o.client+" "+outcomeNames[o.outcome]]++
		}
	}
	if all.changes < minChanges {
		findings = append(findings, fmt.Sprintf("a client did no work: only %d swaps and updates succeeded", all.changes))
	}
	for _, c := range all.retrying {
		for _, kind := range []operationKind{swapOp, updateOp, deleteOp} {
			if c.supports(&operation{kind: kind}) && !w.loseReply(r, c, kind) {
				findings = append(findings, fmt.Sprintf("a client did no work: no %s of the %s succeeded, or none lost its reply", kind, c.name))
			}
		}
	}
	for _, history := range byKey(all.history) {
		w.readRegister(r, history[0].key)
	}
	checked := time.Now()
	violations, unsearched := checkRegisters(all.history, searchTime)
	w.t.Logf("%d calls on registers; swaps and updates during the schedule: %v; lost replies took %v, the check %v; %d keys were not searched",
		len(all.history), results, checked.Sub(began).Round(time.Millisecond), time.Since(checked).Round(time.Millisecond), unsearched)
	return slices.Concat(violations, findings)
}

// readRegister reads a register through the Go API, while there is no fault.
func (w *world) readRegister(r *rand.Rand, key string) {
	o := w.callRegister(r, registerClient{name: goClient, driver: goAPI{w}}, getOp, key, time.Minute)
	require.True(w.t, o.succeeded(), "%s", o)
}

// loseReply has a client make a change twice, on a new register. The first change must succeed. The
// second one reaches a node whose replies are then dropped, so the client retries a change that has
// taken effect. loseReply reports false if that did not happen in maxRounds rounds.
func (w *world) loseReply(r *rand.Rand, c registerClient, kind operationKind) bool {
	request := kind
	if kind == updateOp {
		request = swapOp
	}
	for round := range maxRounds {
		key, timeout := fmt.Sprint("r_", c.name, "_", kind, round), callTimeout<<round
		w.callRegister(r, c, putOp, key, timeout)
		first := w.callRegister(r, c, kind, key, timeout)
		w.callRegister(r, c, putOp, key, timeout)
		receiver := w.intercept(request, func() { w.callRegister(r, c, kind, key, timeout) },
			func(h *host) { w.Set(h.index, w.nodes, lan.Path{Cut: true}) })
		w.setPaths()
		w.readRegister(r, key)
		if receiver != nil && first.kind == kind && first.tookEffect() {
			return true
		}
	}
	return false
}
