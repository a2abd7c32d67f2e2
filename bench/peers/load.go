package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// The client operations.
const (
	put       = "put"
	read      = "linearizable read"
	local     = "local read"
	contended = "contended put"
	deleted   = "delete"
	exited    = "erasure after a process exit"
	largePut  = "put of 4 KiB"
	largeRead = "linearizable read of 4 KiB"
	again     = "put of a key that was just erased"
	sharing   = "put tied to a shared process"
	tied      = "put tied to a process of its own"
)

// operationGroups lists the operations that have a table each, grouped by the cluster that they
// share. Those that leave tied keys, an index or a large heap behind are the last of their group.
var operationGroups = [][]string{{put, read, local, contended, swap, increment, deleted, exited, sharing, tied}, {largeRead, largePut},
	{watched, listed}}

var operations = slices.Concat(operationGroups...)

// largeValue is the size of the values of largePut and largeRead.
const largeValue = 4096

// A load is the closed-loop workload of one node: for a fixed duration, each client starts an
// operation when its previous one returns.
type load struct {
	Operation string
	Clients   int
	For       time.Duration
	// Name is unique to the load, and is the prefix of its keys.
	Name string
	// Profile is the file for a CPU profile; empty for none.
	Profile string
	// Keys is the number of keys among which the clients list.
	Keys int
	// Writes is set on the node that changes a watched key.
	Writes bool
}

// measured is the result of a load in one process. Results can be summed.
type measured struct {
	Times histogram
	Rate  float64 // operations per second
	CPU   time.Duration
	// Allocations are only counted in processes with clients.
	Allocations uint64
	// Waits has every wait for a lock that clients share.
	Waits []wait
}

func (l load) run(ctx context.Context, n node, number int) (measured, error) {
	if l.Operation == watched {
		return l.watch(ctx, n.(watchingNode), number)
	}
	steps, waits := make([]step, l.Clients), make([][]wait, l.Clients)
	for c := range steps {
		var err error
		steps[c], err = l.client(ctx, n, number, c, &waits[c])
		if err != nil {
			return measured{}, err
		}
	}
	m, err := l.runSteps(steps, func() error { return l.await(ctx, n) })
	m.Waits = slices.Concat(waits...)
	if err == nil && l.Operation == transfer && l.Clients > 0 {
		err = l.checkBalances(ctx, n)
	}
	return m, err
}

// runSteps repeats the step of each client until await returns.
func (l load) runSteps(steps []step, await func() error) (measured, error) {
	times := make([]histogram, len(steps))
	for c := range times {
		times[c] = make(histogram)
	}
	return l.observe(times, func() error {
		errs := make([]error, l.Clients)
		var clients sync.WaitGroup
		var over atomic.Bool
		for c, step := range steps {
			clients.Go(func() {
				for i := 0; errs[c] == nil && (i == 0 || !over.Load()); i++ {
					errs[c] = step(i, times[c])
				}
			})
		}
		err := await()
		over.Store(true)
		clients.Wait()
		return errors.Join(append(errs, err)...)
	})
}

// observe measures the cost of running the clients, which record their latencies in times.
func (l load) observe(times []histogram, runClients func() error) (measured, error) {
	stop, err := profile(l.Profile)
	if err != nil {
		return measured{}, err
	}
	defer stop()
	m := measured{Times: make(histogram)}
	allocations, cpu, began := allocated(), used(), time.Now()
	err = runClients()
	took := time.Since(began)
	m.CPU = used() - cpu
	if l.Clients > 0 {
		m.Allocations = allocated() - allocations
	}
	for _, some := range times {
		m.Times.merge(some)
	}
	m.Rate = float64(m.Times.count()) / took.Seconds()
	return m, err
}

// await blocks until the load is over. The load of the orphans scenario runs until this node has
// erased all orphaned keys.
func (l load) await(ctx context.Context, n node) error {
	if l.Operation != orphans {
		time.Sleep(l.For)
		return nil
	}
	for until := time.Now().Add(l.For); time.Now().Before(until); pause() {
		if crowded, err := n.(tyingNode).Crowded(ctx); !crowded || err != nil {
			return err
		}
	}
	return nil
}

// A step runs the i-th operation and records its latency.
type step func(i int, times histogram) error

// reads is the number of local reads that are timed together, because reading the clock takes as
// long as one read.
const reads = 100

// beat is the interval of contended puts: all nodes put the same key at each multiple of it on the
// shared clock.
const beat = 5 * time.Millisecond

// client prepares one client, and returns its step. A client of a lock appends to waits.
func (l load) client(ctx context.Context, n node, number, c int, waits *[]wait) (step, error) {
	value := fmt.Sprintf("value of node %02d", number) // 16 bytes
	if l.Operation == largePut || l.Operation == largeRead {
		value = strings.Repeat(value, largeValue/len(value))
	}
	shared := l.Name + "/" + strconv.Itoa(c) + "/"
	name := slices.Grow([]byte(shared+strconv.Itoa(number)+"/"), 20) // room for any number
	key := func(i int) string { return string(strconv.AppendInt(name, int64(i), 10)) }
	timed := func(times histogram, began time.Time, count int, err error) error {
		times.add(time.Since(began)/time.Duration(count), count)
		return err
	}
	switch l.Operation {
	case put, largePut:
		return func(i int, times histogram) error {
			k, began := key(i), time.Now()
			_, err := n.Put(ctx, k, value)
			return timed(times, began, 1, err)
		}, nil
	case read, largeRead:
		k := key(0)
		_, err := n.Hold(ctx, k, value)
		return func(_ int, times histogram) error {
			began := time.Now()
			_, err := n.Get(ctx, k)
			return timed(times, began, 1, err)
		}, err
	case local:
		k := key(0)
		_, err := n.Put(ctx, k, value)
		return func(_ int, times histogram) (err error) {
			began := time.Now()
			for r := 0; r < reads && err == nil; r++ {
				_, err = n.Local(ctx, k)
			}
			return timed(times, began, reads, err)
		}, err
	case contended:
		return func(_ int, times histogram) error {
			next := time.Now().Truncate(beat).Add(beat)
			k := shared + strconv.FormatInt(next.UnixNano(), 10)
			time.Sleep(time.Until(next))
			began := time.Now()
			_, err := n.Put(ctx, k, value)
			return timed(times, began, 1, err)
		}, nil
	case swap, increment:
		return l.swapStep(ctx, n.(swappingNode), key(0), value)
	case transfer:
		return l.transferStep(ctx, n.(transferringNode)), nil
	case guardedWrite, severalWrites, commitRace, transactRace:
		return l.commitStep(ctx, n.(*paxosNode), number, value)
	case listed:
		return l.listStep(ctx, n.(listingNode), c), nil
	case deleted:
		return func(i int, times histogram) error {
			remove, err := n.Create(ctx, key(i), value)
			if err != nil {
				return err
			}
			began := time.Now()
			return timed(times, began, 1, remove())
		}, nil
	case exited:
		return func(i int, times histogram) error {
			k := key(i)
			if _, err := n.Hold(ctx, k, value); err != nil {
				return err
			}
			began := time.Now()
			return timed(times, began, 1, n.Erase(ctx, k))
		}, nil
	case again:
		return func(i int, times histogram) error {
			k := key(i)
			_, err := n.Hold(ctx, k, value)
			if err == nil {
				err = n.Erase(ctx, k)
			}
			began := time.Now()
			if err == nil {
				_, err = n.Put(ctx, k, value)
			}
			return timed(times, began, 1, err)
		}, nil
	case sharing:
		tiedPut, err := n.(tyingNode).Tie(ctx)
		return func(i int, times histogram) error {
			k, began := key(i), time.Now()
			_, err := tiedPut(ctx, k, value)
			return timed(times, began, 1, err)
		}, err
	case tied:
		return func(i int, times histogram) error {
			k, began := key(i), time.Now()
			tiedPut, err := n.(tyingNode).Tie(ctx)
			if err == nil {
				_, err = tiedPut(ctx, k, value)
			}
			return timed(times, began, 1, err)
		}, nil
	case freeLock, sharedLock, heldLock:
		return l.lockStep(ctx, n, key, waits)
	case orphans, copied: // concurrent puts on the other nodes
		return func(i int, times histogram) error {
			time.Sleep(time.Millisecond)
			k, began := key(i), time.Now()
			_, err := n.Put(ctx, k, value)
			return timed(times, began, 1, err)
		}, nil
	}
	return nil, fmt.Errorf("unknown operation %q", l.Operation)
}

// profile writes a CPU profile until stop is called.
func profile(file string) (stop func(), err error) {
	if file == "" {
		return func() {}, nil
	}
	f, err := os.Create(file)
	if err != nil {
		return nil, err
	}
	stop = func() { pprof.StopCPUProfile(); f.Close() }
	return stop, pprof.StartCPUProfile(f)
}

// writeHeapProfile writes a profile of the last garbage collection.
func writeHeapProfile(file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(f), f.Close())
}

// used returns the CPU time of this process.
func used() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}
