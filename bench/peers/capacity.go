package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// The capacity run stores idle entities on three persistent members, and fails if a state is lost
// or a process exceeds a limit on its anonymous memory. It is no part of the report.

// progressInterval is the time between two lines about a running phase.
const progressInterval = 20 * time.Second

type capacityRun struct {
	*membership
	// program is a build of cmd/node.
	program string
	// done counts the entities that the running phase has handled, if it counts them.
	done atomic.Int64
	// commandPeak is the anonymous memory of the command that writes the backup.
	commandPeak atomic.Int64
}

const capacityColumns = "| phase | duration, s | peak anonymous memory, MB | live heap afterwards, MB | on disk, MB |"

// runCapacity writes a table with a row for each phase that has ended. A phase above the limit does
// not end the run, so that one run shows all of them.
func (o options) runCapacity(ctx context.Context, out io.Writer) error {
	stores, err := choose(oursDisk)
	if err != nil {
		return err
	}
	c, err := o.newCluster(ctx, stores[0], storageHere)
	defer c.close()
	if err != nil {
		return err
	}
	r := &capacityRun{membership: c.membership}
	r.data.keys = o.capacityMB * 1e6 / documentBytes
	r.program, err = r.nodeProgram()
	if err != nil {
		return err
	}
	var rows strings.Builder
	highest, err := r.runPhases(&rows)
	fmt.Fprintf(out, "\n%d entities with states of %d bytes; each figure is that of the largest member\n%s",
		r.data.keys, documentBytes, markdownTable(capacityColumns, rows.String()))
	if err != nil {
		return fmt.Errorf("%w\n%s", err, c.logs.Excerpt())
	}
	fmt.Fprintf(out, "\nThe backup command took %.0f MB. All states are correct.\n", megabytes(r.commandPeak.Load()))
	if mib := max(highest, r.commandPeak.Load()) >> 20; mib >= o.capacityLimitMiB {
		return fmt.Errorf("a process took %d MiB of anonymous memory, and the limit is %d MiB", mib, o.capacityLimitMiB)
	}
	return nil
}

// runPhases returns the highest anonymous memory of a member.
func (r *capacityRun) runPhases(rows io.Writer) (highest int64, _ error) {
	for _, phase := range []struct {
		name string
		run  func() error
	}{
		{"start of the hosts", func() error { return r.startHosts(r.running...) }},
		{"creation", r.create},
		{"restart of all members", r.restartAll},
		{"replacement", r.replaceHost},
		{"backup and its verification", r.verifyBackup},
		{"verification of all states", func() error { return r.send(r.newest(), documentOrder{Scan: r.data.keys}) }},
		{"calls of 1 % of the entities", r.callSample},
	} {
		peak, err := r.runPhase(phase.name, phase.run, rows)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", phase.name, err)
		}
		highest = max(highest, peak)
	}
	return highest, nil
}

// runPhase writes the row of a phase, and returns its peak.
func (r *capacityRun) runPhase(name string, run func() error, rows io.Writer) (int64, error) {
	var peak atomic.Int64
	began := time.Now()
	r.done.Store(0)
	logProgress := func() {
		count := ""
		if done := r.done.Load(); done > 0 {
			count = fmt.Sprintf(", %d of %d entities", done, r.data.keys)
		}
		log.Printf("%s: %.0f s%s, peak %.0f MB", name, time.Since(began).Seconds(), count, megabytes(peak.Load()))
	}
	stop := every(progressInterval, logProgress)
	err := samplePeak(&peak, r.cluster.anonymousBytes, run)
	stop()
	logProgress()
	if err != nil {
		return 0, err
	}
	took := time.Since(began)
	liveHeap, err := r.largestHeap(name)
	if err != nil {
		return 0, err
	}
	onDisk, err := r.diskBytes()
	fmt.Fprintf(rows, "| %s | %.0f | %.0f | %.0f | %.0f |\n", name, took.Seconds(), megabytes(peak.Load()), megabytes(liveHeap), megabytes(onDisk))
	return peak.Load(), err
}

// largestHeap returns the largest live heap of a member. It also writes the profiles after a phase.
func (r *capacityRun) largestHeap(phase string) (largest int64, _ error) {
	for _, node := range r.running {
		a, err := r.cluster.ask(node, order{Call: "Heap"}, r.options.stepTimeout)
		if dir := r.options.profiles; err == nil && dir != "" {
			err = r.send(node, documentOrder{HeapProfile: filepath.Join(dir, fmt.Sprintf("heap after %s, node %d.pprof", phase, node))})
		}
		if err != nil {
			return 0, err
		}
		largest = max(largest, int64(a.Heap))
	}
	return largest, nil
}

func (r *capacityRun) send(node int, o documentOrder) error {
	_, err := r.cluster.ask(node, order{Documents: &o}, r.options.stepTimeout)
	return err
}

// newest returns the member that has started last. Its listings return its own values.
func (r *capacityRun) newest() int { return r.running[len(r.running)-1] }

func (r *capacityRun) startHosts(on ...int) error {
	var all errgroup.Group
	for _, node := range on {
		all.Go(func() error { return r.send(node, documentOrder{Host: true}) })
	}
	return all.Wait()
}

// create has all members call new entities.
func (r *capacityRun) create() error {
	const batch = 5000
	err := shareAmong(nodes, (r.data.keys+batch-1)/batch, func(member, i int) error {
		ids := idRange{i * batch, min((i+1)*batch, r.data.keys)}
		defer r.done.Add(int64(ids.To - ids.From))
		return r.send(r.running[member], documentOrder{Write: ids})
	})
	if err != nil {
		return err
	}
	return r.operator.awaitData()
}

// restartAll kills all members before it starts them, so the states can come only from the disks.
func (r *capacityRun) restartAll() error {
	for _, node := range r.running {
		r.cluster.kill(node)
	}
	for _, node := range r.running {
		if err := r.operator.start(node); err != nil {
			return err
		}
	}
	if err := r.operator.awaitData(); err != nil {
		return err
	}
	return r.startHosts(r.running...)
}

func (r *capacityRun) replaceHost() error {
	if err := r.replace(); err != nil {
		return err
	}
	return r.startHosts(r.newest())
}

// callSample starts entities again. Each start rewrites the state twice, so starting all of them
// would take as long as their creation.
func (r *capacityRun) callSample() error {
	return r.send(r.newest(), documentOrder{Read: idRange{0, max(r.data.keys/100, 1)}})
}
