package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/paxoskv/paxoskv"
)

// The operations on locks. Each acquires a lock and releases it: heldLock after holdTime, the
// others at once.
const (
	freeLock   = "lock of a free key"
	sharedLock = "lock of one key for all"
	heldLock   = "lock of one key for all, held for 1 ms"
)

const holdTime = time.Millisecond

// The scenarios in which the clients of all nodes wait for one lock.
var (
	fewWaiters  = scenario{sharedLock, 6, spread, here}
	manyWaiters = scenario{sharedLock, 63, spread, here}
	fewHolders  = scenario{heldLock, 6, spread, here}
)

var lockScenarios = []scenario{
	{freeLock, 1, atLeader, here}, {freeLock, 64, atLeader, here},
	fewWaiters, manyWaiters, fewHolders,
}

func (s scenario) locks() bool {
	return s.operation == freeLock || s.operation == sharedLock || s.operation == heldLock
}

// A lockFunc acquires a lock, calls holding, and releases the lock.
type lockFunc func(key string, holding func()) error

// A lockingNode is a node of a store that offers locks.
type lockingNode interface {
	// Locker returns the function with which one client acquires and releases a lock.
	Locker(ctx context.Context) (lockFunc, error)
}

func (n *paxosNode) Locker(ctx context.Context) (lockFunc, error) {
	return func(key string, holding func()) error {
		l, err := paxoskv.Default().Lock(ctx, key)
		if err != nil {
			return err
		}
		holding()
		return l.UnlockContext(ctx)
	}, nil
}

// Locker gives the client its own session, because the mutexes of one session do not exclude each
// other.
func (n *etcdNode) Locker(ctx context.Context) (lockFunc, error) {
	session, err := concurrency.NewSession(n.client, concurrency.WithContext(ctx))
	return func(key string, holding func()) error {
		m := concurrency.NewMutex(session, key)
		if err := m.Lock(ctx); err != nil {
			return err
		}
		holding()
		return m.Unlock(ctx)
	}, err
}

// A wait is the interval from the call of a lock to its acquisition, in nanoseconds on the clock
// that all nodes share.
type wait struct{ From, To int64 }

// lockStep returns the step of a client of a lock, which appends to waits unless the key is free.
// freeKey returns a key that no other client uses.
func (l load) lockStep(ctx context.Context, n node, freeKey func(i int) string, waits *[]wait) (step, error) {
	lock, err := n.(lockingNode).Locker(ctx)
	var began time.Time
	holding := func() {
		if l.Operation != freeLock {
			*waits = append(*waits, wait{began.UnixNano(), time.Now().UnixNano()})
		}
		if l.Operation == heldLock {
			time.Sleep(holdTime)
		}
	}
	return func(i int, times histogram) error {
		key := l.Name + "/lock"
		if l.Operation == freeLock {
			key = freeKey(i)
		}
		began = time.Now()
		err := lock(key, holding)
		times.add(time.Since(began), 1)
		return err
	}, err
}

// recordFairness records each node's percentage of the operations, and the worst overtaking in
// rounds. In a round each client acquires the lock once, so a FIFO queue stays just under one
// round.
func recordFairness(f *figures, clients int, all []answer) {
	sum := add(all)
	for i, a := range all {
		f[byPlace+i] = 100 * float64(a.Measured.Times.count()) / float64(max(sum.Times.count(), 1))
	}
	f[share] = slices.Min(f[byPlace:byPlace+len(all)]) / 100 * float64(len(all))
	f[passedRounds] = float64(worstOvertaking(sum.Waits)) / float64(clients)
}

// worstOvertaking returns the most acquisitions by other clients during one wait. Unlike the
// longest wait, it does not grow when the whole cluster stalls.
func worstOvertaking(waits []wait) (passed int) {
	slices.SortFunc(waits, func(a, b wait) int { return cmp.Compare(a.To, b.To) })
	for i, w := range waits {
		earlier := sort.Search(i, func(j int) bool { return waits[j].To > w.From })
		passed = max(passed, i-earlier)
	}
	return passed
}

const lockColumns = "| operation | clients | store | median, µs | p99, µs | max, ms | ops/s | CPU, µs | share by node, % |"

func (s summary) lockRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	fmt.Fprintf(b, "| %s | %d, %s | %s |", of.operation, of.clients, of.at, c.name)
	for _, metric := range []int{p50, p99, longest, rate, cpu} {
		fmt.Fprintf(b, " %s |", short(s.results.value(c.name, of, metric)))
	}
	var shares []string
	for place := 0; place < nodes && of.at == spread; place++ {
		shares = append(shares, strconv.FormatFloat(s.results.value(c.name, of, byPlace+place), 'f', 0, 64))
	}
	fmt.Fprintf(b, " %s |\n", strings.Join(shares, ", "))
}
