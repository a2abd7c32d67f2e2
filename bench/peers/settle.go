package main

import (
	"slices"
	"time"
)

// maxIdleShare is the share of one core that an idle process may use.
const maxIdleShare = 0.1

// A collectingNode is a node of a store that removes what is left of erased keys after a delay.
type collectingNode interface {
	// Tombstones returns the number of erased keys that await collection.
	Tombstones() int
}

// A settling is the order to wait until the work of earlier scenarios is done.
type settling struct {
	// Quiet is how long the process must be idle, and Most limits the wait.
	Quiet, Most time.Duration
}

// await reports whether the node became idle, with no tombstones, in time.
func (s settling) await(n node) bool {
	collecting, collects := n.(collectingNode)
	for until := time.Now().Add(s.Most); time.Now().Before(until); {
		collected := !collects || collecting.Tombstones() == 0
		before, began := used(), time.Now()
		time.Sleep(s.Quiet)
		if collected && (used()-before).Seconds() <= maxIdleShare*time.Since(began).Seconds() {
			return true
		}
	}
	return false
}

// settle waits until no node has work left from earlier scenarios, and reports whether that
// happened in time. Its durations scale with those of the scenarios, so that short runs stay short.
func (c *cluster) settle(each time.Duration) (settled bool, _ error) {
	wait := settling{Quiet: each / 10, Most: 4 * each}
	all, err := c.order(slices.Repeat([]order{{Settle: &wait}}, len(c.processes)), wait.Most+patience)
	return !slices.ContainsFunc(all, func(a answer) bool { return a.Unsettled }), err
}

// erasesAtFullSpeed reports whether a scenario measures the throughput of erasures. PaxosKV
// collects a tombstone after a second, so the first second of such a load does not show its full
// cost.
func (s scenario) erasesAtFullSpeed() bool {
	return s.clients > 1 && slices.Contains([]string{deleted, exited, freeLock, lockFree, httpLock, httpDelete}, s.operation)
}
