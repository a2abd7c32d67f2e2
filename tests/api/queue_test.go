package api_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// Every client locks again as soon as it has unlocked, which is when it could overtake the others.
// No wait may then last for more than two rounds of acquisitions, which is also the simulator's
// bound.
//
// The queue orders only the waiters that its coordinator knows of, and passes over a node whose
// turn times out. So each holder waits in awaitQueued, and a stall of the machine that could have
// caused a timeout ends the check.
func TestLockIsFairAcrossNodes(t *testing.T) {
	const rounds = 20
	c := storetest.WithSpare(t)
	stall := bucket.OfNode(c.Node(0)).Driver.Silence() / 20 // half of the timeout of a turn
	for _, perNode := range [][]int{{1, 1, 1, 1}, {4, 1, 1, 1}, {1, 0, 0, 3}} {
		key, clients := fmt.Sprint(perNode), perNode[0]+perNode[1]+perNode[2]+perNode[3]
		ctx, cancel := context.WithCancel(apptest.Context(t))
		var mu sync.Mutex // only for the race detector: the lock already excludes the clients
		var all sync.WaitGroup
		total, worst, shares := 0, 0, make([]int, len(perNode))
		acquiredAt, stalled := time.Now(), false
		client := func(node int) {
			for last := 0; ; {
				l, err := c.Store(node).Lock(ctx, key)
				if err != nil {
					return
				}
				mu.Lock()
				total++
				shares[node]++
				stalled = stalled || time.Since(acquiredAt) >= stall
				if last > 0 && !stalled { // a first attempt puts directly, before it is reported
					worst = max(worst, total-last)
				}
				last, acquiredAt = total, time.Now()
				if total == rounds*clients {
					cancel()
				}
				mu.Unlock()
				awaitQueued(ctx, t, c, clients-1)
				l.Unlock()
			}
		}
		for node, n := range perNode {
			for range n {
				all.Go(func() { client(node) })
			}
		}
		all.Wait()
		cancel()
		t.Logf("%v clients: at most %d acquisitions during one wait; check ended by a stall: %v", perNode, worst, stalled)
		require.GreaterOrEqual(t, total, rounds*clients)
		require.LessOrEqual(t, worst, 2*clients, "the most acquisitions during one wait, with %v clients", perNode)
		for node, n := range perNode {
			require.GreaterOrEqual(t, shares[node], n*rounds/2, "node %d; the shares of %v clients are %v", node, perNode, shares)
		}
	}
}

// awaitQueued waits until a cluster of four nodes has n waiters, and their order is settled, or
// until ctx ends.
func awaitQueued(ctx context.Context, t *testing.T, c *paxoskvtest.Cluster, n int) {
	expect.Within(expect.Timeout, func() bool { return ctx.Err() != nil || storetest.WaitersOn(c, 0, 1, 2, 3) >= n })
	queuedAt := time.Now().UnixMilli()
	// Info queries every member, and connections keep the order of messages. So the first pass
	// follows the reports to the coordinator, and the second follows its replies. Timestamps from
	// different nodes are ordered by the millisecond.
	for pass := 0; ctx.Err() == nil && (pass < 2 || time.Now().UnixMilli() == queuedAt); pass++ {
		for node := range 4 {
			if _, err := c.Store(node).Info(ctx, "another key"); ctx.Err() == nil {
				assert.NoError(t, err)
			}
		}
	}
}

// Some of the keys have the stopped node as their coordinator, and each has a waiter on it.
func TestQueueContinuesWhenNodeStops(t *testing.T) {
	t.Parallel()
	c, ctx := storetest.WithSpare(t), apptest.Context(t)
	stopped := 0
	for !slices.Contains(c.Store(0).Cluster().Seats, c.Node(stopped).Name()) {
		stopped++
	}
	others := []int{(stopped + 1) % 4, (stopped + 2) % 4, (stopped + 3) % 4}
	var held []*paxoskv.Lock
	var all sync.WaitGroup
	for key := range 12 {
		l, err := c.Store(others[0]).Lock(ctx, key)
		require.NoError(t, err)
		held = append(held, l)
		for _, node := range append([]int{stopped}, others...) {
			kv := c.Store(node)
			all.Go(func() {
				if l, err := kv.Lock(ctx, key); node != stopped && assert.NoError(t, err) {
					l.Unlock()
				}
			})
		}
	}
	expect.Eventually(t, "all are queued", func() bool { return storetest.WaitersOn(c, 0, 1, 2, 3) == 4*len(held) })
	c.Stop(stopped)
	for _, l := range held {
		l.Unlock()
	}
	all.Wait()
}

// A waiter that has never put, because it found a queue, still detects a key that has become
// permanent.
func TestWaitersDetectPermanentKey(t *testing.T) {
	t.Parallel()
	c, ctx := storetest.WithSpare(t), apptest.Context(t)
	first, err := c.Store(0).Lock(ctx, "lock")
	require.NoError(t, err)
	results := make(chan error, 8)
	for i := range cap(results) {
		go func() {
			l, err := c.Store(i%4).Lock(ctx, "lock")
			if err == nil {
				l.Unlock()
			}
			results <- err
		}()
	}
	expect.Eventually(t, "all are queued", func() bool { return storetest.WaitersOn(c, 0, 1, 2, 3) == cap(results) })
	go first.Unlock()
	expect.Eventually(t, "the key is permanent", func() bool {
		e, err := c.Store(1).Put(ctx, "lock", "forever")
		return err == nil && e.Created
	})
	for range cap(results) {
		if err := expect.Receive(t, "the result of a waiter", results); err != nil {
			require.ErrorIs(t, err, paxoskv.ErrNeverFree)
		}
	}
}
