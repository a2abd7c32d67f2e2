package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/paxoskv/paxoskv"
)

// The operations that change a value.
const (
	swap      = "swap"
	increment = "increment of one key"
	updated   = "updates of one key"
)

var (
	oneSwap        = scenario{swap, 1, atLeader, here}
	manyIncrements = scenario{increment, 60, spread, here}
	manyUpdates    = scenario{updated, 100_000, atOnce, here}
)

// A swappingNode is a node of a store with compare-and-swap.
type swappingNode interface {
	// Swapper creates a key, and returns a function that replaces its last value.
	Swapper(ctx context.Context, key, value string) (func(value string) error, error)
	// Increment adds one to a decimal counter, which starts at zero.
	Increment(ctx context.Context, key string) error
}

var errConflict = errors.New("a swap without contention has failed")

// swapStep returns the step of a client that swaps a key of its own, or increments the load's
// counter.
func (l load) swapStep(ctx context.Context, n swappingNode, key, value string) (_ step, err error) {
	change := func(string) error { return n.Increment(ctx, l.Name) }
	if l.Operation == swap {
		change, err = n.Swapper(ctx, key, value)
	}
	return func(_ int, times histogram) error {
		began := time.Now()
		err := change(value)
		times.add(time.Since(began), 1)
		return err
	}, err
}

// checkIncrements verifies that the counter of a load equals the number of increments. It returns
// the smallest number that a node made, as a fraction of an equal share.
func (c *cluster) checkIncrements(counter string, all []answer) (float64, error) {
	total, least := 0, all[0].Measured.Times.count()
	for _, a := range all {
		total, least = total+a.Measured.Times.count(), min(least, a.Measured.Times.count())
	}
	a, err := c.ask(0, order{Call: "Get", Key: counter}, patience)
	if err == nil && a.Value != strconv.Itoa(total) {
		err = fmt.Errorf("the counter is %s after %d increments", a.Value, total)
	}
	return float64(least*len(all)) / float64(total), err
}

// updateOften increments one key from one client, and measures how much the heaps of all nodes grow
// after the first tenth of the updates.
func (c *cluster) updateOften(updates int) (f figures, err error) {
	times, began := make(histogram), time.Now()
	var heaps [2]float64
	for i, until := range []int{updates / 10, updates} {
		for times.count() < until {
			a, err := c.ask(0, order{Load: &load{Operation: increment, Clients: 1, For: time.Second, Name: updated}}, patience)
			if err != nil {
				return f, err
			}
			times.merge(a.Measured.Times)
		}
		for node := range nodes {
			a, err := c.ask(node, order{Call: "Heap"}, patience)
			if err != nil {
				return f, err
			}
			heaps[i] += float64(a.Heap)
		}
	}
	f = newFigures(measured{Times: times})
	f[seconds], f[growth] = time.Since(began).Seconds(), max(heaps[1]-heaps[0], 0)/1e6
	return f, nil
}

// liveHeap returns the size of the reachable objects of this process, in bytes.
func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second one empties the pools
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// successor returns the decimal number after count. An empty count is zero.
func successor(count string) string {
	n, _ := strconv.Atoi(count)
	return strconv.Itoa(n + 1)
}

func (n *paxosNode) Swapper(ctx context.Context, key, value string) (func(string) error, error) {
	kv := paxoskv.Default()
	last, err := kv.Put(ctx, key, value, paxoskv.Mutable())
	return func(value string) (err error) {
		last, err = kv.Swap(ctx, last, value)
		return err
	}, err
}

func (n *paxosNode) Increment(ctx context.Context, key string) error {
	_, err := paxoskv.Default().Update(ctx, key, func(e paxoskv.Entry) (any, error) {
		count, _ := e.Value.(string)
		return successor(count), nil
	})
	return err
}

// swap puts a value if the key has the given revision, and otherwise reads the key.
func (n *etcdNode) swap(ctx context.Context, key string, revision int64, value string) (*clientv3.TxnResponse, error) {
	return n.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
}

func (n *etcdNode) Swapper(ctx context.Context, key, value string) (func(string) error, error) {
	var revision int64
	change := func(value string) error {
		done, err := n.swap(ctx, key, revision, value)
		switch {
		case err != nil:
			return err
		case !done.Succeeded:
			return errConflict
		}
		revision = done.Header.Revision
		return nil
	}
	return change, change(value)
}

// Increment starts from this node's own copy of the key, and continues with the value that a failed
// transaction returns.
func (n *etcdNode) Increment(ctx context.Context, key string) error {
	local, err := n.client.Get(ctx, key, clientv3.WithSerializable())
	if err != nil {
		return err
	}
	for found := local.Kvs; ; {
		count, revision := "", int64(0)
		if len(found) > 0 {
			count, revision = string(found[0].Value), found[0].ModRevision
		}
		done, err := n.swap(ctx, key, revision, successor(count))
		if err != nil || done.Succeeded {
			return err
		}
		found = done.Responses[0].GetResponseRange().Kvs
	}
}

// Swapper compares values, which all have the same length.
func (n *raftNode) Swapper(ctx context.Context, key, last string) (func(string) error, error) {
	_, err := n.Put(ctx, key, last)
	return func(value string) error {
		held, err := n.do(ctx, cmdSwap, key, last+value)
		if err == nil && held != last {
			err = errConflict
		}
		last = value
		return err
	}, err
}

// Increment is a command of the state machine, so it never conflicts.
func (n *raftNode) Increment(ctx context.Context, key string) error {
	_, err := n.do(ctx, cmdIncrement, key, "")
	return err
}
