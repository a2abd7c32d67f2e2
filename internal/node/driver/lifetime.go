package driver

import (
	"context"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/containers"
)

// A Lifetime is a context with which many reliances end. Any other context costs each of them a
// context.AfterFunc, which takes several allocations.
type Lifetime struct {
	context.Context
	cancel context.CancelCauseFunc

	mu        sync.Mutex
	reliances containers.Map[*Reliance, struct{}]
}

// NewLifetime returns a lifetime that ends with parent, or by End.
func NewLifetime(parent context.Context) *Lifetime {
	l := new(Lifetime)
	l.Context, l.cancel = context.WithCancelCause(parent)
	context.AfterFunc(l.Context, l.endReliances)
	return l
}

// End cancels the context with a cause. l may be nil.
func (l *Lifetime) End(cause error) {
	if l != nil {
		l.cancel(cause)
	}
}

func (l *Lifetime) endReliances() {
	l.mu.Lock()
	all := l.reliances.Items
	l.reliances = containers.Map[*Reliance, struct{}]{}
	l.mu.Unlock()
	for r := range all {
		r.End(context.Cause(l))
	}
}

// add adds a reliance, and returns false if the lifetime has ended.
func (l *Lifetime) add(r *Reliance) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.Err() != nil {
		return false
	}
	l.reliances.Set(r, struct{}{})
	return true
}

func (l *Lifetime) remove(r *Reliance) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reliances.Delete(r)
}

// An endHook ends a reliance when a context is done. At most one of its fields is set.
type endHook struct {
	lifetime *Lifetime
	stop     func() bool
}

// hookEnd arranges for another goroutine to end r when ctx is done.
func hookEnd(ctx context.Context, r *Reliance) endHook {
	if l, ok := ctx.(*Lifetime); ok && l.add(r) {
		return endHook{lifetime: l}
	} else if ctx.Done() == nil {
		return endHook{}
	}
	return endHook{stop: context.AfterFunc(ctx, func() { r.End(context.Cause(ctx)) })}
}

func (h endHook) release(r *Reliance) {
	if h.lifetime != nil {
		h.lifetime.remove(r)
	} else if h.stop != nil {
		h.stop()
	}
}
