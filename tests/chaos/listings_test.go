//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Clients in Go change groups of registers that share a prefix, while others list a group. A
// listing enters the history as a get of each register, so checkRegisters reports an outdated
// value, or a missing key, as not linearizable.

const (
	// groupSize is the number of registers with one prefix. A new watch surveys them only if there
	// are eight or more.
	groupSize = 12
	// groupCalls is after how many calls the clients move to a new group.
	groupCalls = 400
	// listedPrefix begins the prefix of each group.
	listedPrefix = "listed/"
)

var listingKinds = [...]agent.ListingKind{agent.ByScan, agent.ByKeys, agent.ByRange, agent.ByWatch}

// listings counts the calls on all groups, and the listings of each kind that have found several
// entries.
type listings struct {
	calls     atomic.Int64
	succeeded [len(listingKinds)]atomic.Int64
}

// registerKey returns the key of a register in the Go API. Only a string has prefixes.
func registerKey(name string) any {
	if strings.HasPrefix(name, listedPrefix) {
		return name
	}
	return etf.Atom(name)
}

// drawGroup returns the prefix of the current group.
func (l *listings) drawGroup() string {
	return fmt.Sprint(listedPrefix, l.calls.Add(1)/groupCalls, "/")
}

// listRegisters starts the clients of the groups.
func (w *world) listRegisters() {
	writer := registerClient{name: goClient, driver: goAPI{w}}
	for i := range uint64(2) {
		w.every(200+i, 15*time.Millisecond, func(r *rand.Rand) {
			key := fmt.Sprint(w.listings.drawGroup(), r.IntN(groupSize))
			w.callRegister(r, writer, registerKinds[r.IntN(len(registerKinds))], key, 100*time.Millisecond<<r.IntN(6))
		})
		w.every(210+i, 60*time.Millisecond, w.listGroup)
	}
}

// listGroup lists the current group on a random node, and records the result.
func (w *world) listGroup(r *rand.Rand) {
	n, _ := w.anyNode(r)
	if n == nil {
		return
	}
	kind, prefix, begin := r.IntN(len(listingKinds)), w.listings.drawGroup(), now()
	entries, err := n.List(listingKinds[kind], prefix, cluster.Options{Timeout: 200 * time.Millisecond << r.IntN(5)})
	if err != nil {
		return
	}
	if len(entries) > 1 {
		w.listings.succeeded[kind].Add(1)
	}
	end, all := now(), &w.registers
	all.mu.Lock()
	defer all.mu.Unlock()
	for i := range groupSize {
		key := fmt.Sprint(prefix, i)
		o := &operation{kind: getOp, client: string(listingKinds[kind]), keyID: keyID{key: key}, begin: begin,
			answer: answer{end: end, outcome: absent, err: paxoskv.ErrNotFound}}
		if e, listed := entries[key]; listed {
			o.answer = answer{end: end, outcome: found, got: e.Value, rev: internalRev(e.Rev)}
		}
		all.history = append(all.history, o)
		delete(entries, key)
	}
	assert.Empty(w.t, entries, "a listing of %s has other keys", prefix)
}

// counts returns the number of successful listings of each kind.
func (l *listings) counts() (counts []int64) {
	for i := range l.succeeded {
		counts = append(counts, l.succeeded[i].Load())
	}
	return counts
}

// awaitListings gives the clients the time for a listing of each kind, and returns a finding if
// that is not enough.
func (w *world) awaitListings() []string {
	expect.Within(expect.Timeout, func() bool { return !slices.Contains(w.listings.counts(), 0) })
	counts := w.listings.counts()
	w.t.Logf("listings by %v: %v", listingKinds, counts)
	if slices.Contains(counts, 0) {
		return []string{"a client did no work: one kind of listing has never found entries"}
	}
	return nil
}
