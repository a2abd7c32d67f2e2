package main

import "time"

// This file has the scenario that counts the store reads of a failover and of a host's start.

// countReads measures those reads beside the running entities and a number of finished ones. A
// repair of the index is the control: it lists all records, so its count must grow with them.
func (c *cluster) countReads(running idRange, finished int, each time.Duration) (f figures, _ error) {
	victim, err := c.askHost(entityVictim, entityOrder{})
	if err == nil {
		err = c.finish(running, finished, each)
	}
	if err != nil {
		return f, err
	}
	for _, step := range []struct {
		metric int
		// except is a node whose earlier reads are lost with its process.
		except int
		run    func() error
	}{
		{failoverReads, entityVictim, func() error {
			_, err := c.killHost(running)
			return err
		}},
		{startReads, noNode, func() error { return c.restartHost(entityVictim, victim.Entities.Running) }},
		{repairReads, noNode, func() error {
			_, err := c.askHost(0, entityOrder{Reindex: true})
			return err
		}},
	} {
		f[step.metric], err = c.readsDuring(step.run, step.except, 2*each)
		if err != nil {
			return f, err
		}
	}
	return f, c.awaitAllRunning(running, running.To, running.To)
}

// finish makes a number of new entities save a state and exit, and waits until they are released.
func (c *cluster) finish(running idRange, n int, each time.Duration) error {
	_, err := c.askHost(0, entityOrder{Finish: idRange{running.To, running.To + n}})
	if err == nil {
		_, err = c.awaitEntities("the finished entities have exited", func(sum entityCounts) bool {
			return sum.Running == running.To && sum.Total == running.To
		})
	}
	if err == nil {
		_, err = c.askHost(0, entityOrder{AwaitHints: running.To})
	}
	if err == nil {
		_, err = c.settle(10 * each) // until the tombstones of the hints are collected
	}
	return err
}

// readsDuring returns the reads of all nodes except one during an action, and for some time
// afterwards, so that it includes a scan in the background.
func (c *cluster) readsDuring(action func() error, except int, afterwards time.Duration) (float64, error) {
	before, _, err := c.askHosts(entityOrder{}, except)
	if err == nil {
		err = action()
	}
	if err != nil {
		return 0, err
	}
	time.Sleep(afterwards)
	after, _, err := c.askHosts(entityOrder{}, except)
	return float64(after.StoreReads - before.StoreReads), err
}
