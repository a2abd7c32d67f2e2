//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/placement"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/batching"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The entities of a run are counters of one kind. Every node hosts and calls them, as do two Erlang
// nodes (counterhosts_test.go). countercheck_test.go checks the results, and countertally_test.go
// that there was enough work.

const (
	counterCount = 300
	// Half of all calls go to hotCounters counters, so that faults meet requests in progress. One
	// of those is replaced after hotCalls calls, which keeps the states small.
	hotCounters, hotCalls = 6, 50
	// agentPatience is longer than any pause of a node.
	agentPatience = time.Minute
)

// counters is the entity workload.
type counters struct {
	*workload
	// erlang are the Erlang hosts, if the run has Erlang.
	erlang []*erlangHost
	// drawsUnsaved is false beside hosts of the last release, which lack those requests.
	drawsUnsaved bool
	// faultsEnd is when the last fault of a host must be over.
	faultsEnd time.Time

	callLog
	// faults counts those of hosts by kind. The mutex of callLog protects it.
	faults map[string]int
}

func counterID(i int) string { return fmt.Sprint("c", i) }

// callLog has the calls of one kind.
type callLog struct {
	mu sync.Mutex
	// calls are in the order of their numbers, which start at 1.
	calls []*increment
}

func (c *callLog) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.calls)
}

// begin records the start of a call.
func (c *callLog) begin(caller, id string, then agent.Sequel, timeout time.Duration) *increment {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := &increment{caller: caller, begin: now(), err: errors.New("no result")}
	i.CounterCall = agent.CounterCall{ID: id, Increment: agent.Increment{Number: len(c.calls) + 1, Then: then}, Timeout: timeout}
	c.calls = append(c.calls, i)
	return i
}

// draw begins a random call. Only every tenth counter is ever stopped, so the others must keep
// running.
func (c *counters) draw(r *rand.Rand, caller string) *increment {
	index := r.IntN(counterCount)
	if r.IntN(2) == 0 {
		index = (c.count()/hotCalls + r.IntN(hotCounters)) % counterCount
	}
	then := agent.Acknowledge
	if index%10 == 0 && r.IntN(3) == 0 {
		then = agent.Stop
	} else if r.IntN(100) == 0 {
		then = agent.Crash
	} else if c.drawsUnsaved && r.IntN(4) == 0 {
		then = drawUnsaved(r)
	}
	return c.begin(caller, counterID(index), then, 200*time.Millisecond<<r.IntN(6))
}

func drawUnsaved(r *rand.Rand) agent.Sequel { return batching.Unsaved[r.IntN(len(batching.Unsaved))] }

// startCounters starts all counters on the nodes, and then the Erlang hosts. library is the
// directory of the Erlang client, or "".
func (w *world) startCounters(library string) {
	c := &counters{workload: newWorkload(w.o.seed), faults: make(map[string]int), drawsUnsaved: !w.o.upgrade}
	w.t.Cleanup(c.unload)
	w.counters, w.batches = c, &batches{workload: newWorkload(w.o.seed)}
	for _, h := range w.hosts {
		w.tellHost(h.node, "StartHosts")
	}
	w.incrementAll(agent.Acknowledge)
	if library != "" {
		w.addErlangHosts(library)
	}
}

// loadCounters starts the callers, and the faults of hosts.
func (w *world) loadCounters() {
	c := w.counters
	c.faultsEnd = time.Now().Add(w.o.time)
	c.every(100, 20*time.Millisecond, func(r *rand.Rand) {
		if n, _ := w.anyNode(r); n != nil {
			i := c.draw(r, n.Name)
			c.clients.Go(func() { w.callInGo(n, "CallCounter", i) })
		}
	})
	c.every(101, 3*time.Second, w.restartGoHost)
	for i, e := range c.erlang {
		c.clients.Go(func() { e.run(rand.New(rand.NewPCG(c.seed, 102+uint64(i)))) })
	}
}

// callInGo makes a call with a method of a node's agent, and records its result.
func (w *world) callInGo(n *cluster.Node, method string, i *increment) {
	var reply agent.CounterReply
	err := n.Agent.Call(method, i.CounterCall, &reply, i.Timeout+agentPatience)
	if err == nil && reply.Err != nil {
		err = reply.Err
	}
	i.end, i.err = now(), err
	undelivered := []error{entity.ErrUnavailable, entity.ErrStartFailed, paxoskv.ErrBusy, paxoskv.ErrFull, paxoskv.ErrClosed}
	switch {
	case err == nil:
		i.outcome, i.receipt = found, reply.Receipt
	case errors.Is(err, paxoskv.ErrIndeterminate), errors.Is(err, spawn.ErrNoReply) && !n.Running():
	case errors.Is(err, batching.ErrUndone), slices.ContainsFunc(undelivered, func(reason error) bool { return errors.Is(err, reason) }):
		i.outcome = refused
	default:
		assert.Fail(w.t, "a call of an entity has an undocumented result", "%s", i)
	}
}

// incrementAll has each counter acknowledge an increment while there is no fault. It returns the
// last call of each.
func (w *world) incrementAll(then agent.Sequel) []*increment {
	last, deadline := make([]*increment, counterCount), time.Now().Add(expect.Timeout)
	var calls errgroup.Group
	calls.SetLimit(32)
	for index := range last {
		calls.Go(func() error {
			n := w.hosts[index%len(w.hosts)].node
			expect.Within(time.Until(deadline), func() bool { // a stall of the machine can cost a host its key
				last[index] = w.counters.begin(n.Name, counterID(index), then, 5*time.Second)
				w.callInGo(n, "CallCounter", last[index])
				return last[index].outcome == found
			})
			return nil
		})
	}
	_ = calls.Wait() // none returns an error
	return last
}

// finishCounters stops the callers, checks the counters, and returns the findings. The scheduled
// faults must be over.
func (w *world) finishCounters() (findings []string) {
	c, began := w.counters, time.Now()
	c.unload()
	withErlang := len(c.erlang) > 0
	scheduled := tallyCounters(slices.DeleteFunc(slices.Clone(c.calls[counterCount:]), func(i *increment) bool { return i.begin > w.healed }))
	findings = w.awaitPlacement()
	w.noteSettled()
	// A schedule may leave little time for work. These steps ensure that the tally is complete with
	// any seed.
	if withErlang {
		c.callFromErlang()
		w.incrementAll(agent.Acknowledge)
		w.killDuringTransfers(c.erlang[0])
		c.erlang = c.erlang[1:]
		findings = append(findings, w.awaitPlacement()...)
	} else {
		w.beginLastTransfer()
	}
	reports := w.incrementAll(agent.Report)
	byID := groupByID(c.calls)
	for _, report := range reports {
		if report.outcome != found {
			findings = append(findings, fmt.Sprint("an entity does not serve after the last fault: ", report))
		} else if finding := checkCounter(byID[report.ID], report.receipt.Numbers); finding != "" {
			findings = append(findings, finding)
		}
	}
	total := tallyCounters(c.calls)
	if missing := total.missing(withErlang); missing != "" {
		findings = append(findings, "the entities did too little work: "+missing)
	}
	w.t.Logf("calls of entities during the schedule: %+v; in all: %+v; further faults of their hosts: %v; the check took %v",
		scheduled, total, c.faults, time.Since(began).Round(time.Millisecond))
	return findings
}

// awaitPlacement waits, without a request, until the counters run where they belong. It returns the
// findings.
func (w *world) awaitPlacement() []string {
	var misplaced []string
	expect.Within(expect.Timeout, func() bool {
		misplaced = w.misplacedCounters()
		return len(misplaced) == 0
	})
	if len(misplaced) == 0 {
		return nil
	}
	return []string{"a remembered entity does not run once, on its host:\n" + strings.Join(misplaced, "\n")}
}

// misplacedCounters describes the counters that do not run exactly once, where
// docs/internals/entities.md places them. One that was asked to stop may be absent.
func (w *world) misplacedCounters() (misplaced []string) {
	byNode := make(map[string][]string)
	for _, h := range w.hosts {
		var ids []string
		assert.NoError(w.t, h.node.Agent.Call("RunningCounters", struct{}{}, &ids, agentPatience))
		byNode[h.node.Name] = ids
	}
	for _, e := range w.counters.erlang {
		byNode[e.node.Name] = e.running()
	}
	runsOn, stopped := make(map[string][]string), make(map[string]bool)
	for node, ids := range byNode {
		for _, id := range ids {
			runsOn[id] = append(runsOn[id], node)
		}
	}
	for _, i := range w.counters.calls {
		stopped[i.ID] = stopped[i.ID] || i.Then == agent.Stop
	}
	nodes := slices.Collect(maps.Keys(byNode))
	for index := range counterCount {
		id := counterID(index)
		host := placement.Host(nodes, id)
		if !slices.Equal(runsOn[id], []string{host}) && (len(runsOn[id]) > 0 || !stopped[id]) {
			misplaced = append(misplaced, fmt.Sprintf("%s belongs on %s, and runs on %v", id, host, runsOn[id]))
		}
	}
	return misplaced
}
