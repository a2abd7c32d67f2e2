package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"
)

// This file is the part of the typed scenarios that runs in the nodes' processes. It is the same
// for both systems.

// An actorSystem is one node of a system that runs one actor per id.
type actorSystem interface {
	// Join returns when the node places entities on all nodes, which must be listening.
	Join() error
	// Method returns the function that calls a method of a kind.
	Method(typedKind, typedMethod) typedCall
	// Syncs returns how often the node has synced its journal.
	Syncs() uint64
}

type typedCall func(id string, argument int64) (int64, error)

// A typedStep is what a typedOrder makes a node do.
type typedStep int

const (
	// awaitStart does nothing: a node replies once it is listening.
	awaitStart typedStep = iota
	joinCluster
	// fillEntities gives the node's third of the entities their states.
	fillEntities
	// checkCounts reads all entities, which also fills the node's cache of their locations.
	checkCounts
	runCallers
	countSyncs
	weighProcess
)

// A typedOrder is a command to a node of a typed scenario.
type typedOrder struct {
	Step      typedStep
	Operation string
	// Prefix starts the ids of the scenario, and Entities is their number.
	Prefix   string
	Entities int
	// Added is the number of saving calls that the entities have acknowledged.
	Added int
	For   time.Duration
	// Profile starts the names of the profiles; empty for none.
	Profile string
}

// typedUsage is the result of countSyncs or weighProcess.
type typedUsage struct {
	Syncs uint64
	// Live is the size of the live heap and the stacks, and Resident that of the anonymous memory,
	// in bytes.
	Live, Resident int64
}

func (o typedOrder) at(step typedStep) typedOrder {
	o.Step = step
	return o
}

func (o typedOrder) id(number int) string { return o.Prefix + strconv.Itoa(number) }

// initialCount differs between the entities, so that a reply from the wrong one is detected.
func initialCount(number int) int64 { return int64(number) + 1 }

func (o typedOrder) profileOf(node int) string {
	if o.Profile == "" {
		return ""
	}
	return fmt.Sprintf("%s, node %d.pprof", o.Profile, node)
}

func (o typedOrder) follow(system actorSystem, node int) (a answer) {
	var err error
	w := typedWorkloadOf(o.Operation)
	switch o.Step {
	case joinCluster:
		err = system.Join()
	case fillEntities:
		err = o.fill(system.Method(w.kind, fillMethod), node)
	case checkCounts:
		err = o.checkCounts(system.Method(w.kind, readMethod))
	case runCallers:
		a.Measured, err = o.runCallers(system.Method(w.kind, w.method), node)
	case countSyncs:
		a.Typed.Syncs = system.Syncs()
	case weighProcess:
		a.Typed = weigh()
		if o.Profile != "" {
			err = writeHeapProfile(o.profileOf(node))
		}
	}
	if err != nil {
		a.Err = err.Error()
	}
	return a
}

// expect makes a call, and checks its reply.
func (call typedCall) expect(id string, argument, want int64) error {
	got, err := call(id, argument)
	if err == nil && got != want {
		return fmt.Errorf("the entity %s has replied %d instead of %d", id, got, want)
	}
	return err
}

func (o typedOrder) fill(call typedCall, node int) error {
	return shareAmong(typedCallers, o.Entities, func(_, number int) error {
		if number%nodes != node {
			return nil
		}
		return call.expect(o.id(number), initialCount(number), initialCount(number))
	})
}

func (o typedOrder) checkCounts(read typedCall) error {
	var added atomic.Int64
	err := shareAmong(typedCallers, o.Entities, func(_, number int) error {
		count, err := read(o.id(number), 0)
		added.Add(count - initialCount(number))
		return err
	})
	if err == nil && added.Load() != int64(o.Added) {
		return fmt.Errorf("the counts have grown by %d after %d saving calls", added.Load(), o.Added)
	}
	return err
}

// runCallers runs the node's third of the callers.
func (o typedOrder) runCallers(call typedCall, node int) (measured, error) {
	var steps []step
	for caller := node; caller < typedCallers; caller += nodes {
		next := o.newCaller(call, caller)
		steps = append(steps, func(i int, times histogram) error {
			began := time.Now()
			err := next(i)
			times.add(time.Since(began), 1)
			return err
		})
	}
	return load{Clients: len(steps), Profile: o.profileOf(node)}.runSteps(steps, func() error {
		time.Sleep(o.For)
		return nil
	})
}

// newCaller returns the function that makes and checks the i-th call of a caller.
func (o typedOrder) newCaller(call typedCall, caller int) func(i int) error {
	switch o.Operation {
	case activation:
		return func(i int) error { return call.expect(o.id(i*typedCallers+caller), int64(i), int64(i)) }
	case saveBytes, saveStructs:
		return func(i int) error { return call.expect(o.id(caller), 1, initialCount(caller)+int64(i)+1) }
	case hotAlone, hotBatched:
		last := initialCount(0)
		return func(int) error {
			count, err := call(o.id(0), 1)
			if err == nil && count <= last {
				return fmt.Errorf("the hot entity has replied %d after %d", count, last)
			}
			last = count
			return err
		}
	}
	random := rand.New(rand.NewPCG(0, uint64(caller)))
	return func(i int) error {
		number := random.IntN(o.Entities)
		return call.expect(o.id(number), int64(i), initialCount(number)+int64(i))
	}
}

// weigh returns the memory of this process without its garbage.
func weigh() typedUsage {
	heap := liveHeap()
	debug.FreeOSMemory()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return typedUsage{Live: int64(heap + m.StackInuse), Resident: anonymousBytes(os.Getpid())}
}
