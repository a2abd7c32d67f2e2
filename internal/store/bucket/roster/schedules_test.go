package roster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var seeds = flag.Uint64("roster.seeds", 500, "number of schedules per test")

const (
	// faultySteps is the length of the part of a schedule that has faults.
	faultySteps = 1500
	// maxFinalSteps limits the part in which all nodes start and leave once more.
	maxFinalSteps = 20_000
)

// protocol is one run of a supervisor of some release.
type protocol interface {
	Join(context.Context) error
	Leave(context.Context) error
}

// A version selects the protocol of a node's run. current is that run with the present protocol.
type version func(n *node, run int, current Supervisor) protocol

// retry repeats a call until it succeeds, and reports false if the node crashes first.
func (n *node) retry(call func(context.Context) error) bool {
	for call(context.Background()) != nil {
		if n.fault(2) {
			return false
		}
	}
	return true
}

// supervise starts supervisors that write, and then crash or leave. The last one has no faults.
func (n *node) supervise(v version) {
	latest := 0
	var interrupted protocol
	for isLast := false; !isLast; {
		isLast = !n.hasFaults
		latest++
		run := latest
		s := v(n, run, Supervisor{Store: n, Node: n.name, ID: fmt.Sprint(run), IsSuperseded: func() bool { return run != latest }})
		if !n.retry(s.Join) {
			continue
		}
		n.pause()
		n.written = n.writeUserKey()
		if earlier, ok := interrupted.(Supervisor); ok && n.fault(2) { // only the supervisor was restarted
			n.retry(earlier.Leave)
		}
		n.idle()
		if n.fault(3) {
			continue
		}
		n.written, interrupted = Entry{}, nil
		if !n.retry(s.Leave) {
			interrupted = s
		}
		n.idle()
	}
}

func (n *node) idle() {
	for range n.random.IntN(1 << n.random.IntN(7)) {
		n.pause()
	}
}

// runSchedule checks that no keys are lost, and that only the kind remains once all nodes have
// left.
func runSchedule(seed uint64, v version) error {
	w := newWorld(seed)
	for range 2 + seed%2 {
		stop := w.start(func(n *node) { n.supervise(v) })
		defer stop()
	}
	for range faultySteps {
		w.step()
	}
	w.hasFaults = false
	for len(w.delayed) > 0 {
		w.applyDelayed()
	}
	for steps := 0; slices.ContainsFunc(w.nodes, func(n *node) bool { return n.isRunning }); steps++ {
		if steps == maxFinalSteps {
			return errors.New("deadlock: a supervisor does not finish")
		}
		w.step()
	}
	w.sweep()
	if w.violation == nil && len(w.entries) > 1 {
		return fmt.Errorf("not emptied: all supervisors have left, and the store has %v", w.entries)
	}
	return w.violation
}

// search returns the first failure of a schedule.
func search(v version) error {
	for seed := range *seeds {
		if err := runSchedule(seed, v); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func TestSchedulesKeepKeysUntilLastLeaves(t *testing.T) {
	require.NoError(t, search(func(_ *node, _ int, current Supervisor) protocol { return current }))
}

// Node 0 is upgraded first, node 1 after some runs, and node 2 never.
func TestSchedulesOfRollingUpgrade(t *testing.T) {
	require.NoError(t, search(func(n *node, run int, current Supervisor) protocol {
		if n.name == "0" || n.name == "1" && run > 4 {
			return current
		}
		return olderSupervisor{node: n, leavesReliably: true}
	}))
}

func TestSchedulesDetectLossInOlderProtocol(t *testing.T) {
	err := search(func(n *node, _ int, _ Supervisor) protocol { return olderSupervisor{node: n} })
	require.ErrorContains(t, err, "lost keys")
}
