package store

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
)

// newWatches gives the node of the protocol its watches.
func (s *Store) newWatches(n *machine.Node) *watch.Watches {
	w := watch.New(n, s.cachedFinal)
	w.Clock, w.Lasting, w.Probe = monotonic, IsGeneration, s.newProbe()
	if silence := s.Silence(); silence > 0 {
		w.Confirm = silence.Milliseconds() / 2
	}
	return w
}

// Watches runs f with what is watched on this node, as a step of the node. It does nothing if the store has
// not begun, or has ended.
func (s *Store) Watches(f func(w *watch.Watches, out *paxos.Output)) {
	s.await(func(n *machine.Node, out *paxos.Output) {
		n.Watch(now(), out, func(out *paxos.Output) { f(s.watches, out) })
	})
}

// Rely has the node look after an owner, and calls told once: with ErrErased or ErrNoQuorum, with the error of the store
// if that ends first, or with the cause of ctx. It does not wait, and told must not block. An owner takes no goroutine,
// because a program may have very many.
func (s *Store) Rely(ctx context.Context, o *watch.Holder, told func(why error)) {
	r := &reliance{told: told}
	o.Told = r.lost
	s.submit(input{do: func(t *task) {
		if n := s.core; n != nil {
			n.Watch(now(), &t.out, func(out *paxos.Output) { s.watches.AddHolder(o, out) })
		} else {
			t.ends = append(t.ends, func() { r.end(cmp.Or(s.Err(), status.ErrClosed)) })
		}
	}}, false)
	r.store.hold(s.over, func() { r.end(s.Err()) })
	r.caller.hold(ctx, func() {
		s.step(func(*machine.Node, *paxos.Output) { s.watches.RemoveHolder(o) })
		r.end(context.Cause(ctx))
	})
}

// reliance is an owner that has not been told yet, and waits for the ends of its caller's context and of the store.
type reliance struct {
	told          func(why error)
	over          atomic.Bool
	caller, store waiter
}

func (r *reliance) lost(erased bool) {
	if erased {
		r.end(status.ErrErased)
	} else {
		r.end(status.ErrNoQuorum)
	}
}

func (r *reliance) end(why error) {
	if !r.over.Swap(true) {
		r.caller.release()
		r.store.release()
		r.told(why)
	}
}

// cachedFinal is the entry that a key holds for ever, if this node has read it.
func (s *Store) cachedFinal(key paxos.Key) *paxos.Entry {
	if b := s.BucketOf(key); b != nil {
		if e, final := b.learned.get(key); final {
			return e
		}
	}
	return nil
}

// readWatched runs the gets that those who watch need. One that ends at once may ask for the next, so
// they have a goroutine of their own.
func (s *Store) readWatched(rs []paxos.Read) {
	for _, r := range rs {
		b := s.BucketOf(r.Key)
		if b == nil {
			continue // nobody watches a bucket that is not here
		}
		op := b.Begin(context.Background(), paxos.Request{Kind: paxos.Get, Key: r.Key}, Retry)
		go func() {
			result, err := op.Wait(context.Background())
			s.Watches(func(w *watch.Watches, out *paxos.Output) { w.Got(r, result, err == nil, out) })
		}()
	}
}
