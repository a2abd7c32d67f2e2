package main

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// The bulk operations, which affect many keys at once. Each runs in a new cluster. Its p50 and p99
// are the latencies of concurrent clients.
const (
	names        = "names registered at once by one Erlang node"
	agents       = "Elixir agents started under via names"
	orphans      = "keys whose node is killed"
	largeOrphans = "keys of 4 KiB whose node is killed"
	filled       = "keys put by 1000 clients"
	copied       = "keys merged by a restarted node"
)

var (
	bootNames        = scenario{names, 10_000, atOnce, here}
	bootAgents       = scenario{agents, 10_000, atOnce, here}
	someOrphans      = scenario{orphans, 20_000, atOnce, here}
	manyOrphans      = scenario{orphans, 200_000, atOnce, here}
	manyLargeOrphans = scenario{largeOrphans, 200_000, atOnce, here}
	fiveOrphans      = scenario{orphans, 20_000, atOnce, fiveHere}
	firstPut         = scenario{filled, 1_000_000, atOnce, here}
	aMillion         = scenario{copied, 1_000_000, atOnce, here}
)

var crowds = []scenario{bootNames, bootAgents, someOrphans, manyOrphans, manyLargeOrphans, fiveOrphans, firstPut, aMillion,
	manyUpdates}

func crowdKey(i int) string { return fmt.Sprint("crowd/", i) }

// orphan kills a node that has many tied keys, and measures the time until the other nodes have
// erased them. The other nodes run loads meanwhile.
func (c *cluster) orphan(s scenario, victim int, loads []order, most time.Duration) (figures, error) {
	crowd := order{Crowd: s.clients}
	if s.operation == largeOrphans {
		crowd.CrowdValueBytes = largeValue
	}
	if _, err := c.ask(victim, crowd, 2*patience); err != nil {
		return figures{}, err
	}
	for i := range loads {
		loads[i].Load.Operation, loads[i].Load.Clients, loads[i].Load.For = orphans, 1, most
	}
	began := time.Now()
	c.kill(victim)
	all, err := c.order(loads, most+patience)
	f := newFigures(add(all))
	f[seconds] = time.Since(began).Seconds()
	return f, err
}

// putBeside runs one client that puts new keys for the given duration, and returns its latencies.
func (c *cluster) putBeside(long time.Duration) (histogram, error) {
	c.loads++
	a, err := c.ask(0, order{Load: &load{Operation: copied, Clients: 1, For: long, Name: fmt.Sprint(c.loads)}}, patience)
	return a.Measured.Times, err
}

// fillKeys measures the time to fill the store, and then the put latency in the full store.
func (c *cluster) fillKeys(keys int) (f figures, err error) {
	began := time.Now()
	if _, err := c.ask(0, order{Keys: keys}, 2*patience); err != nil {
		return f, err
	}
	took := time.Since(began)
	beside, err := c.putBeside(2 * time.Second)
	f = newFigures(measured{Times: beside})
	f[seconds] = took.Seconds()
	return f, err
}

// copyKeys measures state transfer. It fills the store, restarts an in-memory node, and measures
// the time until that node votes and the concurrent put latency on another node.
func (c *cluster) copyKeys(keys int) (f figures, err error) {
	const victim = nodes - 1
	if _, err := c.ask(0, order{Keys: keys}, 2*patience); err != nil {
		return f, err
	}
	c.kill(victim)
	began := time.Now()
	if err := c.start(victim); err != nil {
		return f, err
	}
	var took time.Duration
	votes := make(chan error, 1)
	go func() {
		_, err := c.ask(victim, order{}, 2*patience) // the node replies once it votes
		took = time.Since(began)
		votes <- err
	}()
	meanwhile := make(histogram)
	for {
		times, err := c.putBeside(200 * time.Millisecond)
		if err != nil {
			return f, err
		}
		meanwhile.merge(times)
		select {
		case err := <-votes:
			f = newFigures(measured{Times: meanwhile})
			f[seconds] = took.Seconds()
			return f, err
		default:
		}
	}
}

// fill calls put for each number below keys, from a thousand clients.
func fill(keys int, put func(i int) error) error {
	errs := make([]error, 1000)
	var all sync.WaitGroup
	for c := range errs {
		all.Go(func() {
			for k := c; k < keys && errs[c] == nil; k += len(errs) {
				errs[c] = put(k)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
