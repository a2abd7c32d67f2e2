package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
)

// This file is the part of the storage scenarios that runs in the nodes' processes.

// A bytesNode is a node of a store with mutable binary values.
type bytesNode interface {
	SetBytes(ctx context.Context, key, value string) error
	// GetBytes is a linearizable read.
	GetBytes(ctx context.Context, key string) (string, error)
}

// A dataOrder sets or reads the first Count keys of storedSet(Keys, ValueBytes, Version), in a
// fixed order that is scattered over all keys.
type dataOrder struct {
	Reads                                     bool
	Keys, ValueBytes, Version, Count, Clients int
	// Profile is the file for a CPU profile; empty for none.
	Profile string
}

func (o dataOrder) run(ctx context.Context, n bytesNode) (measured, error) {
	times := make([]histogram, o.Clients)
	for c := range times {
		times[c] = make(histogram)
	}
	return load{Clients: o.Clients, Profile: o.Profile}.observe(times, func() error {
		return shareAmong(o.Clients, o.Count, func(client, i int) error { return o.step(ctx, n, i, times[client]) })
	})
}

func (o dataOrder) step(ctx context.Context, n bytesNode, i int, times histogram) error {
	const prime = 2_654_435_761 // above any number of keys, so its multiples reach each key once
	data, number := storedSet(o.Keys, o.ValueBytes, o.Version), i*prime%o.Keys
	key, value := data.key(number), data.value(number)
	began := time.Now()
	defer func() { times.add(time.Since(began), 1) }()
	if !o.Reads {
		return repeatFailed(func() error { return n.SetBytes(ctx, key, value) })
	}
	found, err := n.GetBytes(ctx, key)
	if err == nil && found != value {
		return fmt.Errorf("the key %s has a wrong value of %d bytes", key, len(found))
	}
	return err
}

// shareAmong has concurrent clients call do for the numbers below count, until a call fails.
func shareAmong(clients, count int, do func(client, i int) error) error {
	var taken atomic.Int64
	all, running := errgroup.WithContext(context.Background())
	for client := range clients {
		all.Go(func() (err error) {
			for err == nil && running.Err() == nil {
				i := int(taken.Add(1)) - 1
				if i >= count {
					break
				}
				err = do(client, i)
			}
			return err
		})
	}
	return all.Wait()
}

// repeatFailed repeats a call for up to patience, because a bulk load can overload a store.
func repeatFailed(call func() error) error {
	for deadline := time.Now().Add(patience); ; pause() {
		if err := call(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (n *paxosNode) SetBytes(ctx context.Context, key, value string) error {
	_, err := paxoskv.Default().Set(ctx, []byte(key), []byte(value))
	return err
}

func (n *paxosNode) GetBytes(ctx context.Context, key string) (string, error) {
	e, err := paxoskv.Get(ctx, []byte(key))
	if value, isBytes := e.Value.([]byte); isBytes {
		return string(value), err
	}
	return text(e, err)
}

func (n *etcdNode) SetBytes(ctx context.Context, key, value string) error {
	_, err := n.client.Put(ctx, key, value)
	return err
}

func (n *etcdNode) GetBytes(ctx context.Context, key string) (string, error) { return n.Get(ctx, key) }
