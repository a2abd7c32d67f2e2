package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
)

// watched is the operation whose clients all watch one key, while one writer changes it.
const watched = "watch of one key"

var manyWatchers = scenario{watched, 1000, spread, here}

const (
	changeInterval = 25 * time.Millisecond
	// The values between the first and the last are the times at which the writer started the
	// change.
	firstValue, lastValue = "first", "last"
)

// A watchingNode is a node of a store with watches.
type watchingNode interface {
	node
	swappingNode
	// Watch returns when the watch is established. next blocks until the key has a new value, or
	// ctx ends.
	Watch(ctx context.Context, key string) (next func() (string, error), _ error)
}

var errWatchEnded = errors.New("a watch has ended before the last change")

// watch runs the watchers of one node, and measures the time from the start of each change until
// each of them has it.
func (l load) watch(ctx context.Context, n watchingNode, number int) (measured, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	clients, ctx := errgroup.WithContext(ctx)
	times := make([]histogram, l.Clients)
	for c := range times {
		next, err := n.Watch(ctx, l.Name)
		if err != nil {
			return measured{}, err
		}
		times[c] = make(histogram)
		clients.Go(func() error { return receiveChanges(next, times[c]) })
	}
	if err := l.awaitOthers(ctx, n, number); err != nil {
		return measured{}, err
	}
	return l.observe(times, func() error {
		if l.Writes {
			clients.Go(func() error { return l.change(ctx, n) })
		}
		return clients.Wait()
	})
}

// awaitOthers returns when all nodes have called it. They signal that through the store.
func (l load) awaitOthers(ctx context.Context, n node, number int) error {
	key := func(number int) string { return fmt.Sprintf("%s/ready/%d", l.Name, number) }
	_, err := n.Put(ctx, key(number), "yes")
	for other := 0; other < nodes && err == nil; {
		var ready string
		ready, err = n.Get(ctx, key(other))
		if ready == "" {
			pause()
		} else {
			other++
		}
	}
	return err
}

// change changes the watched key at a fixed interval.
func (l load) change(ctx context.Context, n swappingNode) error {
	swap, err := n.Swapper(ctx, l.Name, firstValue)
	if err != nil {
		return err
	}
	tick := time.NewTicker(changeInterval)
	defer tick.Stop()
	for range max(l.For/changeInterval, 1) {
		<-tick.C
		if err := swap(fmt.Sprintf("%016x", time.Now().UnixNano())); err != nil {
			return err
		}
	}
	<-tick.C
	return swap(lastValue)
}

func receiveChanges(next func() (string, error), times histogram) error {
	for {
		value, err := next()
		if err != nil || value == lastValue {
			return err
		}
		if value == firstValue {
			continue
		}
		began, err := strconv.ParseInt(value, 16, 64)
		if err != nil {
			return err
		}
		times.add(time.Since(time.Unix(0, began)), 1)
	}
}

func (n *paxosNode) Watch(ctx context.Context, key string) (func() (string, error), error) {
	events, err := paxoskv.Watch(ctx, key)
	if err != nil {
		return nil, err
	}
	await := func(kind paxoskv.EventKind) (string, error) {
		for e := range events {
			if e.Kind == kind {
				return text(e.Entry, nil)
			}
		}
		return "", errWatchEnded
	}
	_, err = await(paxoskv.Current)
	return func() (string, error) { return await(paxoskv.Chosen) }, err
}

// Watch leaves the watch open, because canceling hundreds at once blocks all watches of etcd's
// in-process client. Its key never changes again.
func (n *etcdNode) Watch(ctx context.Context, key string) (func() (string, error), error) {
	responses := n.client.Watch(context.WithoutCancel(ctx), key, clientv3.WithCreatedNotify())
	if first := <-responses; !first.Created {
		return nil, errors.Join(errWatchEnded, first.Err())
	}
	var events []*clientv3.Event
	return func() (string, error) {
		for len(events) == 0 {
			select {
			case response, open := <-responses:
				if !open || response.Err() != nil {
					return "", errors.Join(errWatchEnded, response.Err())
				}
				events = response.Events
			case <-ctx.Done():
				return "", ctx.Err()
			}
		}
		value := string(events[0].Kv.Value)
		events = events[1:]
		return value, nil
	}, nil
}
