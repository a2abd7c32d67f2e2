package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"
)

// figures are the results of a scenario, indexed by metric. Zero means not measured.
type figures [metrics]float64

const (
	p50         = iota // median latency in microseconds
	p99                // p99 latency in microseconds
	rate               // operations per second
	cpu                // CPU microseconds per operation, over all three processes
	allocations        // per operation, in the processes that have clients
	seconds            // duration of a bulk operation; p50 and p99 are then those of concurrent clients
	failed             // the number of failed calls in a bulk operation
	p50ms              // p50 in milliseconds, for slow scenarios
	longest            // in milliseconds; in a fault scenario, the longest interval without a put
	share              // the operations of the least successful node, as a fraction of an equal share
	growth             // of the live heaps of all nodes, in MB
	byPlace            // the interval of longest per position, starting with the first of five; for locks, each node's share; for regions, p50ms
)

// The metrics after the five of byPlace.
const (
	passedRounds    = byPlace + 5 + iota // the most acquisitions during one wait for a lock, divided by the number of clients
	referenceP50                         // the p50 of the operation with which an entity scenario compares its own
	ratio                                // p50 divided by referenceP50
	storeOperations                      // the reads and changes of all nodes, per operation
	succeeded                            // the number of successful calls in a bulk operation
	percent                              // of the capacity under overload, or of the alarms that are on time
	capacity                             // an entity's calls per second without overload
	appliedFailures                      // the failed calls that the entity has applied
	crashes                              // the number of calls that crashed the entity
	failoverReads                        // the store reads of all nodes during a failover
	startReads                           // those during the start of a host
	repairReads                          // those during a repair of the index
	p99ms                                // p99 in milliseconds
	idleCPU                              // CPU milliseconds per second of all nodes, without garbage collection
	idleCPUWithGC                        // idleCPU with the periodic collections
	heap                                 // the live heaps of all nodes, in MB
	newKeyBytes                          // the live heap of one node per key
	changedKeyBytes                      // the same after each key has changed
	slowestRegion                        // the highest p50 of a region, in milliseconds
	regionP99                            // the p99 of each region, in milliseconds
	regionRate      = regionP99 + nodes  // the rate of each region
)

// The metrics of the membership scenarios.
const (
	dataKeys    = regionRate + nodes + iota // the number of keys in the data set
	dataMB                                  // the size of its keys and values
	sentMB                                  // between the nodes, minus the clients' part
	sentPerByte                             // sentMB divided by dataMB
	writtenMB                               // to the disks of all members
	controlGap                              // longest, in an equally long period without an operation
	controlMB                               // sent between the nodes in that period
)

// The metrics of the storage scenarios. Those of memory and disk space are for the largest member.
const (
	anonymousMB    = controlMB + 1 + iota // resident anonymous memory after an operation
	peakMB                                // its peak during the operation
	diskMB                                // the size of a data directory
	readMB                                // from the device, by all members
	writtenPerByte                        // by a member without clients, per byte of the values
	roundTrips                            // p50 divided by the RTT
)

// The metrics of the typed scenarios.
const (
	syncsPerCall = roundTrips + 1 + iota // on the member with the most
	liveKB                               // the heaps and stacks of all nodes, per entity
	residentKB                           // their anonymous memory, per entity
	metrics
)

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func newFigures(m measured) figures {
	count := float64(max(m.Times.count(), 1))
	us := func(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
	return figures{p50: us(m.Times.quantile(0.50)), p99: us(m.Times.quantile(0.99)), rate: m.Rate, cpu: us(m.CPU) / count,
		allocations: float64(m.Allocations) / count, p50ms: ms(m.Times.quantile(0.50)), longest: ms(m.Times.quantile(1))}
}

// A row is the result of one store in one scenario and round.
type row struct {
	Round    int
	Store    string
	Scenario string
	Figures  figures
	Failed   string `json:",omitempty"` // the error, if there are no figures
}

// results holds all rows. They are also appended to a file, one line per row, so that an
// interrupted run can resume.
type results struct {
	stores []contender
	file   string
	rows   []row
}

// openResults loads the results of an earlier run. Failed scenarios are measured again.
func openResults(stores []contender, file string) (*results, error) {
	r := &results{stores: stores, file: file}
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var next row
		if err := json.Unmarshal(lines.Bytes(), &next); err != nil {
			return nil, fmt.Errorf("%s has a damaged line, delete it: %s: %w", file, lines.Bytes(), err)
		}
		if next.Failed == "" {
			r.rows = append(r.rows, next)
		}
	}
	return r, lines.Err()
}

func (r *results) add(next row) error {
	r.rows = append(r.rows, next)
	line, err := json.Marshal(next)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(r.file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}

func (r *results) find(round int, store, scenario string) *row {
	for i, is := range r.rows {
		if is.Round == round && is.Store == store && is.Scenario == scenario {
			return &r.rows[i]
		}
	}
	return nil
}

// of returns a store's successful rows for a scenario, one per round.
func (r *results) of(store string, s scenario) (some []row) {
	name := s.String()
	for _, is := range r.rows {
		if is.Store == store && is.Scenario == name && is.Figures != (figures{}) {
			some = append(some, is)
		}
	}
	return some
}

// value returns the median over the rounds.
func (r *results) value(store string, s scenario, metric int) float64 {
	var all []float64
	for _, is := range r.of(store, s) {
		all = append(all, is.Figures[metric])
	}
	return median(all)
}

// highest returns the maximum over the rounds, for failures that a median would hide.
func (r *results) highest(store string, s scenario, metric int) (most float64) {
	for _, is := range r.of(store, s) {
		most = max(most, is.Figures[metric])
	}
	return most
}

// multiple returns the median ratio to another store's result in the same round. For a budget, that
// result may belong to another scenario.
func (r *results) multiple(store string, s scenario, other string, ofOther scenario, metric int) float64 {
	return median(r.multiples(store, s, other, ofOther, metric))
}

// multiples returns the ratios of multiple, one per round.
func (r *results) multiples(store string, s scenario, other string, ofOther scenario, metric int) (all []float64) {
	for _, is := range r.of(store, s) {
		if base := r.find(is.Round, other, ofOther.String()); base != nil && base.Figures[metric] > 0 {
			all = append(all, is.Figures[metric]/base.Figures[metric])
		}
	}
	return all
}

func median(all []float64) float64 {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}
