package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// The scenarios that compare typed entities with the grains of Proto.Actor's cluster.
const (
	ofTyped = "typed"

	readSmall        = "read of 16 B"
	readStructs      = "read of 4 KB of structs"
	unchangedSmall   = "unchanged 16 B"
	unchangedStructs = "unchanged 4 KB of structs"
	activation       = "activation"
	footprint        = "memory"
	saveBytes        = "save of 4 KB of bytes"
	saveStructs      = "save of 4 KB of structs"
	hotAlone         = "hot entity"
	hotBatched       = "hot entity with Batch"
)

// typedCallers is the number of callers in the cluster.
const typedCallers = 64

// A typedWorkload describes the calls of a scenario.
type typedWorkload struct {
	operation string
	kind      typedKind
	method    typedMethod
	// entities is the number of entities that get a state first.
	entities int
	// stores run the scenario. The first is PaxosKV.
	stores []string
}

var typedWorkloads = []typedWorkload{
	{readSmall, smallKind, readMethod, 1000, []string{ours, protoName}},
	{unchangedSmall, smallKind, inspectMethod, 1000, []string{ours}},
	{readStructs, structsKind, readMethod, 1000, []string{ours, protoName}},
	{unchangedStructs, structsKind, inspectMethod, 1000, []string{ours}},
	{activation, smallKind, readMethod, 0, []string{ours, protoName}},
	{footprint, smallKind, fillMethod, 30_000, []string{ours, protoName}},
	{saveBytes, bytesKind, addMethod, typedCallers, []string{ours}},
	{saveStructs, structsKind, addMethod, typedCallers, []string{ours}},
	{hotAlone, smallKind, addMethod, 1, []string{oursDisk}},
	{hotBatched, batchKind, addMethod, 1, []string{oursDisk}},
}

func typedWorkloadOf(operation string) typedWorkload {
	return typedWorkloads[slices.IndexFunc(typedWorkloads, func(w typedWorkload) bool { return w.operation == operation })]
}

// typedScenario returns the scenario of an operation. Its field clients is the number of entities.
func typedScenario(operation string) scenario {
	return scenario{operation, typedWorkloadOf(operation).entities, ofTyped, here}
}

// typedScenarios gives each scenario its own cluster, because the entities of an earlier one would
// change the cost of garbage collection.
func typedScenarios() (all [][]scenario) {
	for _, w := range typedWorkloads {
		all = append(all, []scenario{typedScenario(w.operation)})
	}
	return all
}

// prepareTyped forms the cluster, and warms its connections and heaps up with reads.
func (c *cluster) prepareTyped(each time.Duration) error {
	warmUp := typedOrder{Operation: readSmall, Prefix: "first/", Entities: warmEntities, For: each / 4}
	for _, step := range []typedStep{awaitStart, joinCluster, fillEntities, runCallers} {
		if _, err := c.askTyped(warmUp.at(step)); err != nil {
			return err
		}
	}
	return nil
}

// askTyped sends an order to all nodes concurrently.
func (c *cluster) askTyped(o typedOrder) ([]answer, error) {
	return c.order(slices.Repeat([]order{{Typed: &o}}, nodes), o.For+2*patience)
}

func (c *cluster) measureTyped(s scenario, o options) (figures, error) {
	c.loads++
	work := typedOrder{Operation: s.operation, Prefix: strconv.Itoa(c.loads) + "/", Entities: s.clients, For: o.each}
	if o.profiles != "" {
		work.Profile = filepath.Join(o.profiles, fmt.Sprintf("%s, %s", c.store.name, s))
	}
	if s.operation == footprint {
		return c.weighEntities(work)
	}
	for _, step := range []typedStep{fillEntities, checkCounts} {
		if _, err := c.askTyped(work.at(step)); err != nil {
			return figures{}, err
		}
	}
	return c.callEntities(work)
}

// callEntities runs the callers, and checks that the entities have applied each saving call once.
func (c *cluster) callEntities(work typedOrder) (figures, error) {
	before, beforeErr := c.askTyped(work.at(countSyncs))
	all, err := c.askTyped(work.at(runCallers))
	after, afterErr := c.askTyped(work.at(countSyncs))
	if err := errors.Join(beforeErr, err, afterErr); err != nil {
		return figures{}, err
	}
	sum := add(all)
	f, calls := newFigures(sum), sum.Times.count()
	for i := range nodes {
		f[syncsPerCall] = max(f[syncsPerCall], float64(after[i].Typed.Syncs-before[i].Typed.Syncs)/float64(calls))
	}
	if typedWorkloadOf(work.Operation).method == addMethod {
		work.Added = calls
	}
	_, err = c.askTyped(work.at(checkCounts))
	return f, err
}

// weighEntities measures by how much running entities increase the memory of all nodes.
func (c *cluster) weighEntities(work typedOrder) (f figures, _ error) {
	before, beforeErr := c.askTyped(work.at(weighProcess))
	_, err := c.askTyped(work.at(fillEntities))
	after, afterErr := c.askTyped(work.at(weighProcess))
	if err := errors.Join(beforeErr, err, afterErr); err != nil {
		return f, err
	}
	perEntity := func(bytes int64) float64 { return float64(bytes) / 1000 / float64(work.Entities) }
	for i := range nodes {
		f[liveKB] += perEntity(after[i].Typed.Live - before[i].Typed.Live)
		f[residentKB] += perEntity(after[i].Typed.Resident - before[i].Typed.Resident)
	}
	_, err = c.askTyped(work.at(checkCounts))
	return f, err
}
