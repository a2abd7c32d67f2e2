package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
)

// WatchEvent is an event of a watch. Of its Entry only Raw has the value.
type WatchEvent struct {
	paxoskv.Event
	At int64 // when it came, by Now
}

// watch is what the node has seen since a test began to watch.
type watch struct {
	mu   sync.Mutex
	seen []WatchEvent
}

// Watch starts to watch all keys, which are atoms, for as long as the node runs.
func (n *Node) Watch(_ struct{}, _ *struct{}) error {
	events, err := paxoskv.Default().WatchAll(context.Background())
	if err != nil {
		return err
	}
	go func() {
		for e := range events {
			e.Value, e.Ties.Keys = nil, nil
			n.watch.mu.Lock()
			n.watch.seen = append(n.watch.seen, WatchEvent{e, Now()})
			n.watch.mu.Unlock()
		}
	}()
	return nil
}

// Watched returns all events so far.
func (n *Node) Watched(_ struct{}, seen *[]WatchEvent) error {
	n.watch.mu.Lock()
	defer n.watch.mu.Unlock()
	*seen = slices.Clone(n.watch.seen)
	return nil
}

// Loss is a call of paxoskv.While.
type Loss struct {
	Key     term.Raw
	Rev     paxoskv.Rev
	Timeout time.Duration
}

// LossResult is what While reported, and when, in the time of Now.
type LossResult struct {
	Err *Error
	At  int64
}

// Lost calls While, and returns when its context ends.
func (n *Node) Lost(l Loss, result *LossResult) error {
	ctx, cancel := context.WithTimeout(context.Background(), l.Timeout)
	defer cancel()
	holds, stop := paxoskv.Default().While(ctx, paxoskv.Entry{Key: l.Key, Rev: l.Rev})
	defer stop()
	<-holds.Done()
	*result = LossResult{Err: toError(context.Cause(holds)), At: Now()}
	return nil
}
