package main

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
)

// This file has the scenarios with alarms.

const (
	// maxAlarmDelay is the longest delay of an alarm that is on time.
	maxAlarmDelay = time.Second
	// forcedGCPeriod is the time after which the Go runtime collects garbage in an idle process.
	forcedGCPeriod = 2 * time.Minute
	// idleWindowFactor is the duration of a measurement of idle nodes, in units of the flag -each.
	// By default it is the longest interval between a host's full polls.
	idleWindowFactor = 60
	// censusWaitFactor is the delay before it, in the same unit. The status page counts all keys
	// once more, up to 20 s after the last write.
	censusWaitFactor = 30
)

// alarmCounter is a counter that its alarm increments. Only the scenarios of this file use it,
// because the host of an actor with an alarm handler polls the store.
type alarmCounter struct {
	*counter
	mu     sync.Mutex
	delays []time.Duration
}

func (c *alarmCounter) HandleAlarm(p *gen.ServerProcess) error {
	if *p.State.(*int64) > 0 {
		return nil // an alarm may fire twice
	}
	delay := time.Since(entity.Alarm(p))
	c.mu.Lock()
	c.delays = append(c.delays, delay)
	c.mu.Unlock()
	_, err := c.increment(p)
	return err
}

// firedDelays returns the delay of each alarm that has fired on this node.
func (c *alarmCounter) firedDelays() []time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.delays)
}

// orderHosts sends an order to the hosts of all nodes at the same time.
func (c *cluster) orderHosts(o entityOrder) ([]answer, error) {
	return c.order(slices.Repeat([]order{{Entities: &o}}, nodes), o.For+5*patience)
}

// fireAlarms writes sleeping entities with alarms at one time, and returns their delays. It fails
// if any other alarm has fired.
func (c *cluster) fireAlarms(ids idRange, at time.Time) (delays []time.Duration, _ error) {
	if _, err := c.askHost(0, entityOrder{Alarms: &alarmBatch{IDs: ids, First: at}}); err != nil {
		return nil, err
	}
	n := ids.To - ids.From
	_, err := c.awaitEntities("all alarms have fired", func(sum entityCounts) bool { return sum.Total >= n })
	if err != nil {
		return nil, err
	}
	all, err := c.orderHosts(entityOrder{Delays: true})
	for _, a := range all {
		delays = append(delays, a.Delays...)
	}
	if err == nil && len(delays) != n {
		err = fmt.Errorf("%d alarms have fired instead of %d", len(delays), n)
	}
	return delays, err
}

// fireTogether measures the delays of simultaneous alarms. Their time is random, so that it has no
// fixed relation to the polls of the hosts.
func (c *cluster) fireTogether(n int, each time.Duration) (figures, error) {
	delays, err := c.fireAlarms(idRange{0, n}, time.Now().Add(3*each+rand.N(each)))
	if err != nil {
		return figures{}, err
	}
	return delayFigures(delays)
}

func delayFigures(delays []time.Duration) (figures, error) {
	times, onTime := make(histogram), 0
	for _, delay := range delays {
		if delay < 0 { // all nodes have the same clock
			return figures{}, fmt.Errorf("an alarm has fired %v early", -delay)
		}
		times.add(delay, 1)
		if delay <= maxAlarmDelay {
			onTime++
		}
	}
	f := newFigures(measured{Times: times})
	f[p99ms] = ms(times.quantile(0.99))
	f[percent] = 100 * float64(onTime) / float64(len(delays))
	return f, nil
}

// idleWithAlarms measures the CPU time of a cluster with a number of pending alarms. One more alarm
// must fire afterwards, which shows that the hosts were polling, and accept the keys of alarmBatch.
func (c *cluster) idleWithAlarms(n int, each time.Duration) (f figures, _ error) {
	pending := alarmBatch{IDs: idRange{0, n}, First: time.Now().Add(24 * time.Hour), Interval: time.Second}
	_, err := c.askHost(0, entityOrder{Alarms: &pending})
	if err == nil {
		_, err = c.orderHosts(entityOrder{FreeMemory: true})
	}
	if err == nil {
		time.Sleep(censusWaitFactor * each)
		_, err = c.settle(10 * each)
	}
	if err != nil {
		return f, err
	}
	all, err := c.orderHosts(entityOrder{Run: idling, For: idleWindowFactor * each})
	if err != nil {
		return f, err
	}
	for _, a := range all {
		for _, metric := range []int{idleCPU, idleCPUWithGC, heap} {
			f[metric] += a.Figures[metric]
		}
	}
	_, err = c.fireAlarms(idRange{n, n + 1}, time.Now())
	return f, err
}

// measureIdle measures the CPU time of this process without garbage collection, and then that of
// one collection. Otherwise the result would depend on whether the window contains a periodic one.
func measureIdle(window time.Duration) (f figures) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	before, began := used(), time.Now()
	time.Sleep(window)
	f[idleCPU] = ms(used()-before) / time.Since(began).Seconds()

	before = used()
	runtime.GC()
	f[idleCPUWithGC] = f[idleCPU] + ms(used()-before)/forcedGCPeriod.Seconds()

	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	f[heap] = float64(memory.HeapAlloc) / 1e6
	return f
}
