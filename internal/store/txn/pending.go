package txn

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Pending is an operation that has begun. Wait must be called once, with the context of its
// start.
//
// The stages of a commit begin all their operations and then wait for each, because a goroutine per
// operation has to grow its stack for the state machine.
type Pending interface {
	Wait(context.Context) (paxos.Result, error)
}

// Go implements Bucket.Begin with a goroutine.
func Go(ctx context.Context, keys Keys, r paxos.Request) Pending {
	p := &background{done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.result, p.err = keys.Run(ctx, r)
	}()
	return p
}

// background is an operation that runs in a goroutine, which also observes its context.
type background struct {
	done   chan struct{}
	result paxos.Result
	err    error
}

func (p *background) Wait(context.Context) (paxos.Result, error) {
	<-p.done
	return p.result, p.err
}

// finishEach calls f for all keys, so that each operation is awaited, and returns the first error.
func finishEach(keys []*keyState, f func(*keyState) error) (first error) {
	for _, k := range keys {
		if err := f(k); first == nil {
			first = err
		}
	}
	return first
}
