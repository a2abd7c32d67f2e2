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
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Work is a request for a mixed workload that must leave no state behind. Each round uses its own
// keys.
type Work struct {
	// Prefix is the prefix of all keys.
	Prefix string
	// Each of Workers concurrent goroutines runs Rounds rounds.
	Rounds, Workers int
	Timeout         time.Duration
}

// worker runs the rounds of a workload.
type worker struct {
	node *Node
	ctx  context.Context
	kv   *paxoskv.Store
}

// Work runs the workload and returns when all rounds have finished.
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

// round runs one round. The slower operations run only in every eighth round.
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

// tiedKey watches a key, puts it tied to a process, repeats the put without effect, kills the
// process and waits for the erasure.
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

// expiringKey puts a key with a short deadline, and a second key that is tied to the first.
func (w worker) expiringKey(key string) error {
	key += " for a moment"
	_, err := w.kv.Put(w.ctx, key, key, paxoskv.Until(time.Now().Add(100*time.Millisecond)))
	if err == nil {
		_, err = w.kv.Put(w.ctx, key+" with it", key, paxoskv.TiedToKey(key))
	}
	if errors.Is(err, paxoskv.ErrInvalidValue) { // the deadline has already expired
		return nil
	}
	return err
}

// campaign wins an election, which uses a session, a lock and a holder.
func (w worker) campaign(key string) error {
	return w.kv.Campaign(w.ctx, key+" leader", func(context.Context, uint64) error { return nil })
}

// canceledPuts retries a put with a doubling timeout, so that the first attempts are canceled in
// flight.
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

// Usage is the resource usage of a process.
type Usage struct {
	Heap       int // bytes in use
	Objects    int // heap objects in use
	Goroutines int
}

// SentBytes returns the size of the messages that the store has sent to other nodes.
func (n *Node) SentBytes(_ struct{}, sent *uint64) error {
	h := bucket.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	*sent = h.Driver.Stats.BytesOut.Load()
	return nil
}

// SentMessages returns the number of those messages.
func (n *Node) SentMessages(_ struct{}, sent *uint64) error {
	h := bucket.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	*sent = h.Driver.Stats.MessagesOut.Load()
	return nil
}

// Usage runs the garbage collector and returns the remaining usage. It writes a heap profile to the
// file profile, unless that is empty.
func (n *Node) Usage(profile string, u *Usage) error {
	runtime.GC()
	runtime.GC() // a sync.Pool releases its objects only in the second cycle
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
