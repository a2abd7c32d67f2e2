package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/ergoext"
)

// Work is a request for everything that a program does with a store, again and again, and of
// which nothing should remain: each round has keys of its own.
type Work struct {
	// Prefix begins the names of the keys.
	Prefix string
	// Rounds are how many each of Lanes does, beside each other.
	Rounds, Workers int
	Timeout         time.Duration
}

// worker is one of those who work.
type worker struct {
	node *Node
	ctx  context.Context
	kv   *paxoskv.Store
}

// Work returns when all is done.
func (n *Node) Work(w Work, _ *struct{}) error {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout)
	defer cancel()
	worker, errs := worker{n, ctx, paxoskv.Default()}, make([]error, w.Workers)
	var lanes sync.WaitGroup
	for lane := range w.Workers {
		lanes.Go(func() {
			for i := 0; i < w.Rounds && errs[lane] == nil; i++ {
				errs[lane] = worker.round(fmt.Sprint(w.Prefix, lane, "/", i), i)
			}
		})
	}
	lanes.Wait()
	return errors.Join(errs...)
}

// round does the seldom things in some rounds only, because they take longer.
func (w worker) round(key string, i int) error {
	todo := []func(string) error{w.tiedKey, w.expiringKey}
	switch i % 8 {
	case 0:
		todo = append(todo, w.campaign)
	case 4:
		todo = append(todo, w.canceledPuts)
	}
	for _, do := range todo {
		if err := do(key); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// tiedKey watches a key, puts it for a process, puts it again in vain, and ends the process.
func (w worker) tiedKey(key string) error {
	ctx, end := context.WithCancel(w.ctx)
	defer end()
	events, err := w.kv.Watch(ctx, key)
	if err != nil {
		return err
	}
	for e := range events {
		if e.Kind == paxoskv.Current {
			break
		}
	}
	p, err := w.node.node.Spawn("", gen.ProcessOptions{}, &ergoext.Idle{})
	if err != nil {
		return err
	}
	defer p.Kill()
	if _, err := w.kv.Put(ctx, key, key, paxoskv.TiedToPID(p.Self())); err != nil {
		return err
	}
	if _, err := w.kv.Put(ctx, key, "another"); err != nil {
		return err
	}
	p.Kill()
	for e := range events {
		if e.Kind == paxoskv.Erased || e.Kind == paxoskv.Missed {
			return nil
		}
	}
	return context.Cause(ctx)
}

// expiringKey puts a key that soon ends, and another that ends with it.
func (w worker) expiringKey(key string) error {
	key += " for a moment"
	_, err := w.kv.Put(w.ctx, key, key, paxoskv.Until(time.Now().Add(100*time.Millisecond)))
	if err == nil {
		_, err = w.kv.Put(w.ctx, key+" with it", key, paxoskv.TiedToKey(key))
	}
	if errors.Is(err, paxoskv.ErrInvalidValue) { // the moment was over
		return nil
	}
	return err
}

// campaign campaigns, which takes a session, a lock and an owner.
func (w worker) campaign(key string) error {
	return w.kv.Campaign(w.ctx, key+" leader", func(context.Context, uint64) error { return nil })
}

// canceledPuts gives up requests, and begins them again.
func (w worker) canceledPuts(key string) error {
	key += " in a hurry"
	for timeout := 50 * time.Microsecond; ; timeout *= 2 {
		ctx, cancel := context.WithTimeout(w.ctx, timeout)
		_, err := w.kv.Put(ctx, key, 1, paxoskv.Until(time.Now().Add(time.Second)))
		cancel()
		if err == nil || w.ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, paxoskv.ErrIndeterminate) {
			return err
		}
	}
}

// Usage is what a program takes.
type Usage struct {
	Heap       int // bytes in use
	Objects    int // that these are
	Goroutines int
}

// Usage collects the garbage, and returns what is left. If a file is named, it also writes a
// heap profile there.
func (n *Node) Usage(profile string, u *Usage) error {
	runtime.GC()
	runtime.GC() // for what a pool held
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	*u = Usage{int(m.HeapAlloc), int(m.HeapObjects), runtime.NumGoroutine()}
	if profile == "" {
		return nil
	}
	f, err := os.Create(profile)
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(f), f.Close())
}
