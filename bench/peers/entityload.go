package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
)

// This file has the scenarios in which one node calls one remote entity: with too many requests, or
// beside a caller that crashes it. They run in that node's process.

const (
	// serviceTime is how long a slowRequest sleeps. The entity, not the machine, thus limits the
	// rate.
	serviceTime = 10 * time.Millisecond
	// loadCallers is the number of closed-loop clients, which keep requests queued at all times.
	loadCallers = 8
	// overloadFactor is the rate of an overload, in capacities.
	overloadFactor = 2
)

// An entityLoad makes calls that increment one entity, and records their results.
type entityLoad struct {
	host *entityHost
	id   string
	// initial is the entity's value before the first call.
	initial int

	mu sync.Mutex
	// successes has the times at which the successful calls returned, and times their latencies.
	successes []time.Time
	times     histogram
	failures  int
}

func (h *entityHost) newLoad(ctx context.Context) (*entityLoad, error) {
	id, _, err := h.find(ctx, false)
	if err != nil {
		return nil, err
	}
	l := &entityLoad{host: h, id: id, times: make(histogram)}
	l.initial, err = l.read(ctx)
	return l, err
}

// read returns the entity's value, after the requests that are still queued.
func (l *entityLoad) read(ctx context.Context) (value int, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = l.host.kind.Call(ctx, l.host.node, l.id, readRequest, &value)
	return value, err
}

func (l *entityLoad) call(ctx context.Context) {
	began := time.Now()
	err := l.host.kind.Call(ctx, l.host.node, l.id, slowRequest, nil)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failures++
		return
	}
	l.successes = append(l.successes, time.Now())
	l.times.add(time.Since(began), 1)
}

// closedLoop runs clients that each make one call after another, and at least one.
func (l *entityLoad) closedLoop(ctx context.Context, until time.Time) {
	var callers sync.WaitGroup
	for range loadCallers {
		callers.Go(func() {
			for first := true; first || time.Now().Before(until); first = false {
				l.call(ctx)
			}
		})
	}
	callers.Wait()
}

// openLoop begins calls at a fixed rate, whether or not the earlier ones have returned.
func (l *entityLoad) openLoop(ctx context.Context, perSecond float64, long, timeout time.Duration) {
	var calls sync.WaitGroup
	began, interval := time.Now(), time.Duration(float64(time.Second)/perSecond)
	for offset := time.Duration(0); offset < long; offset += interval {
		time.Sleep(time.Until(began.Add(offset)))
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			l.call(ctx)
		})
	}
	calls.Wait()
}

// successRate returns the successful calls per second that returned within a window.
func (l *entityLoad) successRate(from time.Time, window time.Duration) float64 {
	n := 0
	for _, at := range l.successes {
		if !at.Before(from) && at.Sub(from) <= window {
			n++
		}
	}
	return float64(n) / window.Seconds()
}

// figures compares the results of the calls with the entity's value.
func (l *entityLoad) figures(ctx context.Context) (figures, error) {
	value, err := l.read(ctx)
	if err != nil {
		return figures{}, err
	}
	applied, successes := value-l.initial, len(l.successes)
	if applied < successes || applied > successes+l.failures {
		return figures{}, fmt.Errorf("the entity has applied %d calls, but %d succeeded and %d failed",
			applied, successes, l.failures)
	}
	f := newFigures(measured{Times: l.times})
	f[succeeded], f[failed] = float64(successes), float64(l.failures)
	f[appliedFailures] = float64(applied - successes)
	return f, nil
}

// measureCapacity returns the calls per second of an entity that always has a request queued.
func (h *entityHost) measureCapacity(ctx context.Context, long time.Duration) (float64, error) {
	l, err := h.newLoad(ctx)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	l.closedLoop(ctx, began.Add(long))
	if l.failures > 0 {
		return 0, fmt.Errorf("cannot measure the capacity: %d calls failed without overload", l.failures)
	}
	return l.successRate(began, time.Since(began)), nil
}

// overload measures the rate of successes under overload. It omits the first two timeouts, during
// which calls succeed even without admission, because the queue is still short.
func (h *entityHost) overload(ctx context.Context, timeout time.Duration) (figures, error) {
	warmUp, window := 2*timeout, 5*timeout
	perSecond, err := h.measureCapacity(ctx, 2*timeout)
	if err != nil {
		return figures{}, err
	}
	l, err := h.newLoad(ctx)
	if err != nil {
		return figures{}, err
	}
	began := time.Now()
	l.openLoop(ctx, overloadFactor*perSecond, warmUp+window, timeout)
	f, err := l.figures(ctx)
	f[capacity], f[rate] = perSecond, l.successRate(began.Add(warmUp), window)
	f[percent] = 100 * f[rate] / f[capacity]
	return f, err
}

// callBesideCrashes runs the closed-loop clients while another client crashes their entity.
func (h *entityHost) callBesideCrashes(ctx context.Context, each time.Duration) (figures, error) {
	l, err := h.newLoad(ctx)
	if err != nil {
		return figures{}, err
	}
	until := time.Now().Add(3 * each)
	var callers sync.WaitGroup
	callers.Go(func() { l.closedLoop(ctx, until) })
	n, crashErr := l.crashRepeatedly(ctx, until, each/10)
	callers.Wait()
	f, err := l.figures(ctx)
	f[crashes] = float64(n)
	return f, errors.Join(crashErr, err)
}

// crashRepeatedly crashes the entity at least once, and returns how often.
func (l *entityLoad) crashRepeatedly(ctx context.Context, until time.Time, delay time.Duration) (n int, _ error) {
	for ; n == 0 || time.Now().Before(until); n++ {
		time.Sleep(delay)
		err := l.host.kind.Call(ctx, l.host.node, l.id, crashRequest, nil)
		if !errors.Is(err, paxoskv.ErrIndeterminate) {
			return n, fmt.Errorf("a call that should crash the entity has returned %v", err)
		}
	}
	return n, nil
}
