package paxoskv_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
)

// Each lock is released independently. Its value identifies the holder to other callers.
func ExampleStore_TryLock() {
	kv, ctx, stop := start()
	defer stop()

	lock, err := kv.WithValue("10.0.0.1:9000").TryLock(ctx, "printer")
	if err != nil {
		panic(err)
	}
	_, err = kv.TryLock(ctx, "printer")
	fmt.Println(errors.Is(err, paxoskv.ErrLocked), err)
	lock.Unlock()
	_, err = kv.TryLock(ctx, "printer")
	fmt.Println(err)
	// Output:
	// true locked by another holder: key "printer" has the value "10.0.0.1:9000"
	// <nil>
}

// The leader publishes its address as the value of the key.
func ExampleStore_WithValue() {
	kv, ctx, stop := start()
	defer stop()

	err := kv.WithValue("10.0.0.1:9000").Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
		leader, err := paxoskv.As[string](kv.Get(ctx, "leader"))
		fmt.Println("the leader is at", leader)
		return err
	})
	fmt.Println(err)
	// Output:
	// the leader is at 10.0.0.1:9000
	// <nil>
}

func ExampleStore_WithPrefix() {
	kv, ctx, stop := start()
	defer stop()

	workers := kv.WithPrefix(etf.Tuple{"worker"})
	events, err := workers.WatchAll(ctx)
	if err != nil {
		panic(err)
	}
	for _, key := range []any{"leader", etf.Tuple{"worker", 7}, "worker"} {
		if _, err := kv.Put(ctx, key, true); err != nil {
			panic(err)
		}
	}
	for e, err := range workers.Keys(ctx) {
		fmt.Println("listed:", e.Key, err)
	}
	for e := range events {
		if e.Kind == paxoskv.Chosen {
			fmt.Println("told:", e.Key)
			break
		}
	}
	// Output:
	// listed: [worker 7] <nil>
	// told: [worker 7]
}

// As decodes a result into the type that was put.
func ExampleAs() {
	kv, ctx, stop := start()
	defer stop()

	began, err := paxoskv.As[time.Time](kv.Put(ctx, "began", time.Date(2026, 12, 24, 8, 0, 0, 0, time.UTC)))
	fmt.Println(began.Year(), err)
	numbers, err := paxoskv.As[[]int](kv.Put(ctx, "numbers", []int{1, 2, 3}))
	fmt.Println(numbers, err)
	text, err := paxoskv.As[string](kv.Put(ctx, "text", ""))
	fmt.Printf("%q %v\n", text, err)
	_, err = paxoskv.As[string](kv.Get(ctx, "name"))
	fmt.Println(err)
	// Output:
	// 2026 <nil>
	// [1 2 3] <nil>
	// "" <nil>
	// not found: the key "name" has no value
}

func ExampleBuckets() {
	kv, ctx, stop := start(paxoskv.Buckets("jobs"))
	defer stop()

	_, err := kv.Bucket("jobs").Put(ctx, 7, "done")
	fmt.Println(err)
	_, err = kv.Get(ctx, 7)
	fmt.Println(errors.Is(err, paxoskv.ErrNotFound))
	// Output:
	// <nil>
	// true
}

// A program can report that it has lost the quorum.
func ExampleStore_WatchCluster() {
	kv, ctx, stop := start()
	defer stop()

	clusters, err := kv.WatchCluster(ctx)
	if err != nil {
		panic(err)
	}
	for c := range clusters {
		fmt.Println("quorum:", c.Quorum)
		break
	}
	// Output: quorum: true
}
