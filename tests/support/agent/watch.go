package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
)

// WatchEvent is a watch event with its time of arrival. The entry's value is only in Raw.
type WatchEvent struct {
	paxoskv.Event
	At int64 // as reported by Now
}

// watch records the events since the call of Watch.
type watch struct {
	mu   sync.Mutex
	seen []WatchEvent
}

// Watch records the events of all keys until the node stops. The keys must be atoms.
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

// Loss is a request to call paxoskv.While.
type Loss struct {
	Key     term.Raw
	Rev     paxoskv.Rev
	Timeout time.Duration
}

// LossResult is the cause with which the context of While was canceled, and the time as reported by
// Now.
type LossResult struct {
	Err *Error
	At  int64
}

// Lost calls While and returns when its context is canceled.
func (n *Node) Lost(l Loss, result *LossResult) error {
	ctx, cancel := context.WithTimeout(context.Background(), l.Timeout)
	defer cancel()
	holds, stop := paxoskv.Default().While(ctx, paxoskv.Entry{Key: l.Key, Rev: l.Rev})
	defer stop()
	<-holds.Done()
	*result = LossResult{Err: toError(context.Cause(holds)), At: Now()}
	return nil
}
