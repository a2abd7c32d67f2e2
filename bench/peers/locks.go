package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/paxoskv/paxoskv"
)

// The operations on locks. Each acquires a lock and releases it at once.
const (
	freeLock   = "lock of a free key"
	sharedLock = "lock of one key for all"
)

var lockScenarios = []scenario{
	{freeLock, 1, atLeader, here}, {freeLock, 64, atLeader, here},
	{sharedLock, 64, atLeader, here}, {sharedLock, 6, spread, here}, {sharedLock, 63, spread, here},
}

func (s scenario) locks() bool { return s.operation == freeLock || s.operation == sharedLock }

// A lockingNode is a node of a store that offers locks.
type lockingNode interface {
	// Locker returns the function with which one client acquires and releases a lock.
	Locker(ctx context.Context) (func(key string) error, error)
}

func (n *paxosNode) Locker(ctx context.Context) (func(key string) error, error) {
	return func(key string) error {
		l, err := paxoskv.Default().Lock(ctx, key)
		if err != nil {
			return err
		}
		return l.UnlockContext(ctx)
	}, nil
}

// Locker gives the client its own session, because the mutexes of one session do not exclude each other.
func (n *etcdNode) Locker(ctx context.Context) (func(key string) error, error) {
	session, err := concurrency.NewSession(n.client, concurrency.WithContext(ctx))
	return func(key string) error {
		m := concurrency.NewMutex(session, key)
		if err := m.Lock(ctx); err != nil {
			return err
		}
		return m.Unlock(ctx)
	}, err
}

// lockStep returns the step of a client of a lock. freeKey returns a key that no other client uses.
func (l load) lockStep(ctx context.Context, n node, freeKey func(i int) string) (step, error) {
	lock, err := n.(lockingNode).Locker(ctx)
	return func(i int, times histogram) error {
		key := l.Name + "/lock"
		if l.Operation == freeLock {
			key = freeKey(i)
		}
		began := time.Now()
		err := lock(key)
		times.add(time.Since(began), 1)
		return err
	}, err
}

// recordShares records the percentage of all operations that the clients of each node have completed.
func recordShares(f *figures, all []answer) {
	total := float64(max(add(all).Times.count(), 1))
	for i, a := range all {
		f[byPlace+i] = 100 * float64(a.Measured.Times.count()) / total
	}
}

const lockColumns = "| | clients | store | p50, us | p99, us | longest, ms | per second | CPU, us | shares by node, % |"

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
