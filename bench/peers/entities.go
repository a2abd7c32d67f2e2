package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// The scenarios with entities. Every node hosts one kind of counters, which either are remembered
// or have alarms.
const (
	ofEntities = "entities"

	warmCall  = "warm remote call"
	oneSave   = "save"
	restarted = "running again after a kill"
	movedBack = "moved back to a restarted node"
	deployed  = "called during a rolling deploy"

	overloaded     = "twice the capacity"
	besideCrashes  = "beside a crashing caller"
	besideFinished = "finished before a failover"
	idling         = "pending alarms"
	firedTogether  = "simultaneous alarms"
)

// The field clients of these scenarios is the number of entities on each node, or 0 for the
// latencies.
var (
	entityCall    = scenario{warmCall, 0, ofEntities, here}
	entitySave    = scenario{oneSave, 0, ofEntities, here}
	someRestarted = scenario{restarted, 10_000, ofEntities, here}
	manyRestarted = scenario{restarted, 100_000, ofEntities, here}
	someMovedBack = scenario{movedBack, 10_000, ofEntities, here}
	rollingDeploy = scenario{deployed, 1000, ofEntities, here}
)

// The field clients of these scenarios is the number of finished entities or alarms in the cluster.
var (
	entityOverload = scenario{overloaded, 0, ofEntities, here}
	entityCrashes  = scenario{besideCrashes, 0, ofEntities, here}
	noneFinished   = scenario{besideFinished, 0, ofEntities, here}
	manyFinished   = scenario{besideFinished, 100_000, ofEntities, here}
	nonePending    = scenario{idling, 0, ofEntities, here}
	manyPending    = scenario{idling, 1_000_000, ofEntities, here}
	alarmBurst     = scenario{firedTogether, 1000, ofEntities, here}
)

// entityScenarios are grouped by the cluster that they share.
var entityScenarios = [][]scenario{
	{entityCall, entitySave}, {someRestarted}, {manyRestarted}, {someMovedBack}, {rollingDeploy},
	{entityOverload, entityCrashes}, {noneFinished}, {manyFinished},
	{alarmBurst}, {nonePending}, {manyPending},
}

// warmEntities is the number of entities among which the latency scenarios find a local and a
// remote one.
const warmEntities = 100

// entityVictim is the node that is killed.
const entityVictim = nodes - 1

func entityScenarioName(s scenario) string {
	if s.clients == 0 && s.operation != besideFinished && s.operation != idling {
		return "entities: " + s.operation
	}
	return fmt.Sprintf("entities: %d %s", s.clients, s.operation)
}

func (c *cluster) measureEntities(s scenario, o options) (figures, error) {
	ids, err := c.prepareEntities(s)
	if err != nil {
		return figures{}, err
	}
	if o.profiles != "" {
		defer c.profileHosts(filepath.Join(o.profiles, s.String()))()
	}
	switch s.operation {
	case warmCall:
		return c.compare(callByID, callByPID, o.each)
	case oneSave:
		return c.compare(saveState, swapValue, o.each)
	case restarted:
		return c.killHost(ids)
	case movedBack:
		return c.moveBack(ids)
	case overloaded, besideCrashes:
		a, err := c.askHost(0, entityOrder{Run: s.operation, For: o.each})
		return a.Figures, err
	case besideFinished:
		return c.countReads(ids, s.clients, o.each)
	case idling:
		return c.idleWithAlarms(s.clients, o.each)
	case firedTogether:
		return c.fireTogether(s.clients, o.each)
	}
	return c.deploy(ids)
}

// prepareEntities starts the hosts of a scenario, and the entities that run when it begins.
func (c *cluster) prepareEntities(s scenario) (idRange, error) {
	withAlarms := s.operation == idling || s.operation == firedTogether
	if err := c.startHosts(withAlarms); err != nil || withAlarms {
		return idRange{}, err
	}
	if s.operation == besideFinished {
		return c.populate(0)
	}
	return c.populate(s.clients)
}

// askHost sends an order to the host of node i.
func (c *cluster) askHost(i int, o entityOrder) (answer, error) {
	return c.ask(i, order{Entities: &o}, 5*patience)
}

// askHosts sends an order to the hosts of all running nodes except one, and returns the sums. Hosts
// is the minimum.
func (c *cluster) askHosts(o entityOrder, except int) (sum entityCounts, times histogram, _ error) {
	sum.Hosts, times = nodes, make(histogram)
	for i, p := range c.processes {
		if p == nil || i == except {
			continue
		}
		a, err := c.askHost(i, o)
		if err != nil {
			return sum, nil, err
		}
		sum.Hosts = min(sum.Hosts, a.Entities.Hosts)
		sum.Running += a.Entities.Running
		sum.Total += a.Entities.Total
		sum.StoreOperations += a.Entities.StoreOperations
		sum.StoreReads += a.Entities.StoreReads
		sum.Failed += a.Entities.Failed
		times.merge(a.Measured.Times)
	}
	return sum, times, nil
}

// noNode makes askHosts address all nodes.
const noNode = -1

// awaitEntities polls the nodes until the sum of their counts meets a condition.
func (c *cluster) awaitEntities(what string, condition func(entityCounts) bool) (entityCounts, error) {
	for until := time.Now().Add(3 * patience); ; pause() {
		sum, _, err := c.askHosts(entityOrder{}, noNode)
		if err != nil || condition(sum) {
			return sum, err
		}
		if time.Now().After(until) {
			return sum, fmt.Errorf("timed out until %s: %+v", what, sum)
		}
	}
}

// startHosts starts a host on each node, unless they are running. Each host that finds no other one
// causes a repair of the index, whose store operations must not count for a scenario. So the first
// host completes its repair before the others start.
func (c *cluster) startHosts(withAlarms bool) error {
	sum, _, err := c.askHosts(entityOrder{}, noNode)
	if err != nil || sum.Hosts > 0 {
		return err
	}
	start := entityOrder{Host: true, WithAlarms: withAlarms}
	_, err = c.askHost(0, start)
	if err == nil {
		_, err = c.askHost(0, entityOrder{AwaitIndex: true})
	}
	if err == nil {
		_, _, err = c.askHosts(start, 0)
	}
	if err == nil {
		_, err = c.awaitEntities("all hosts serve", func(sum entityCounts) bool { return sum.Hosts == nodes })
	}
	return err
}

// profileHosts starts a CPU profile on each node. A node that is killed leaves an empty file.
func (c *cluster) profileHosts(prefix string) (stop func()) {
	profiled := slices.Clone(c.processes)
	for i := range profiled {
		_, _ = c.askHost(i, entityOrder{Profile: fmt.Sprintf("%s, node %d.pprof", prefix, i)}) // a failure repeats in the scenario
	}
	return func() {
		for i, p := range profiled {
			if c.processes[i] == p {
				_, _ = c.askHost(i, entityOrder{StopProfile: true})
			}
		}
	}
}

// populate starts entities, each of which saves the value 1, until the victim has at least that
// many.
func (c *cluster) populate(onVictim int) (ids idRange, _ error) {
	for more := max(nodes*onVictim, warmEntities); more > 0; {
		_, err := c.askHost(0, entityOrder{Increment: idRange{ids.To, ids.To + more}})
		if err != nil {
			return ids, err
		}
		ids.To += more
		a, err := c.askHost(entityVictim, entityOrder{})
		if err != nil {
			return ids, err
		}
		more = nodes * (onVictim - a.Entities.Running)
	}
	return ids, nil
}

// compare times an operation and its reference alternately, so that changes in the machine's speed
// affect both. It counts the store operations of all nodes during the former.
func (c *cluster) compare(operation, reference string, each time.Duration) (figures, error) {
	const turns = 40
	own, others, operations := make(histogram), make(histogram), 0
	for range turns {
		base, baseErr := c.askHost(0, entityOrder{Time: reference, For: each / 25})
		before, _, beforeErr := c.askHosts(entityOrder{}, noNode)
		a, err := c.askHost(0, entityOrder{Time: operation, For: each / 25})
		after, _, afterErr := c.askHosts(entityOrder{}, noNode)
		if err := errors.Join(baseErr, beforeErr, err, afterErr); err != nil {
			return figures{}, err
		}
		others.merge(base.Measured.Times)
		own.merge(a.Measured.Times)
		operations += after.StoreOperations - before.StoreOperations
	}
	f := newFigures(measured{Times: own})
	f[referenceP50] = newFigures(measured{Times: others})[p50]
	f[ratio] = f[p50] / f[referenceP50]
	f[storeOperations] = float64(operations) / float64(own.count())
	return f, nil
}

// awaitAllRunning waits until each entity has an instance, and checks that their counters add up to
// at least acknowledged and at most attempted.
func (c *cluster) awaitAllRunning(ids idRange, acknowledged, attempted int) error {
	sum, err := c.awaitEntities("all entities run", func(sum entityCounts) bool { return sum.Running == ids.To })
	if err == nil && (sum.Total < acknowledged || sum.Total > attempted) {
		err = fmt.Errorf("the counters add up to %d after %d increments, of which %d were acknowledged", sum.Total, attempted, acknowledged)
	}
	return err
}

// killHost kills a node, and measures the time until its entities run on the others with their
// state. Nothing calls them.
func (c *cluster) killHost(ids idRange) (f figures, err error) {
	began := time.Now()
	c.kill(entityVictim)
	err = c.awaitAllRunning(ids, ids.To, ids.To)
	f[seconds] = time.Since(began).Seconds()
	return f, err
}

// moveBack measures the time from the restart of a killed node until it has its entities again.
func (c *cluster) moveBack(ids idRange) (f figures, err error) {
	before, err := c.askHost(entityVictim, entityOrder{})
	if err == nil {
		_, err = c.killHost(ids)
	}
	if err != nil {
		return f, err
	}
	began := time.Now()
	err = c.restartHost(entityVictim, before.Entities.Running)
	f[seconds] = time.Since(began).Seconds()
	if err == nil {
		err = c.awaitAllRunning(ids, ids.To, ids.To)
	}
	return f, err
}

// restartHost starts node i, and waits until it runs its share of the entities.
func (c *cluster) restartHost(i, share int) error {
	if err := c.start(i); err != nil {
		return err
	}
	a, err := c.askHost(i, entityOrder{Host: true})
	for until := time.Now().Add(3 * patience); err == nil && a.Entities.Running < share; pause() {
		if time.Now().After(until) {
			return fmt.Errorf("node %d runs %d of its %d entities", i, a.Entities.Running, share)
		}
		a, err = c.askHost(i, entityOrder{})
	}
	return err
}

// deploy stops and restarts each node in turn, while clients on the other nodes increment random
// entities.
func (c *cluster) deploy(ids idRange) (figures, error) {
	began, times, failures := time.Now(), make(histogram), 0
	for i := range nodes {
		_, _, err := c.askHosts(entityOrder{Callers: ids}, i)
		if err == nil {
			err = c.redeploy(i)
		}
		if err != nil {
			return figures{}, err
		}
		sum, some, err := c.askHosts(entityOrder{StopCallers: true}, i)
		if err != nil {
			return figures{}, err
		}
		times.merge(some)
		failures += sum.Failed
	}
	f := newFigures(measured{Times: times})
	f[seconds], f[failed], f[succeeded] = time.Since(began).Seconds(), float64(failures), float64(times.count())
	acknowledged := ids.To + times.count()
	return f, c.awaitAllRunning(ids, acknowledged, acknowledged+failures)
}

// redeploy stops node i cleanly, and starts it again.
func (c *cluster) redeploy(i int) error {
	before, err := c.askHost(i, entityOrder{})
	if err == nil {
		_, err = c.askHost(i, entityOrder{Close: true})
	}
	if err != nil {
		return err
	}
	c.kill(i)
	return c.restartHost(i, before.Entities.Running)
}
