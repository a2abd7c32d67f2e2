//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// The hosts of the counters have faults of their own, besides those of the schedule. These do not
// disturb the store, so they are only in the hostRecord, and excuse nothing in the checks of the
// store.

// erlangHostPrefix starts the names of the Erlang nodes that host counters.
const erlangHostPrefix = "entities"

// beginFault counts a fault of a host, and returns its length. It returns false once the time for
// faults is over.
func (c *counters) beginFault(r *rand.Rand, kind string, longest time.Duration) (time.Duration, bool) {
	left := time.Until(c.faultsEnd)
	if left <= 0 {
		return 0, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults[kind]++
	return min(time.Duration(r.Int64N(int64(longest))), left), true
}

// tellHost starts or stops the host on a node, which the schedule may kill meanwhile.
func (w *world) tellHost(n *cluster.Node, method string) {
	err := n.Agent.Call(method, struct{}{}, &struct{}{}, agentPatience)
	if !errors.Is(err, spawn.ErrNoReply) || n.Running() {
		assert.NoError(w.t, err, "%s on %s", method, n.Name)
	}
}

// restartGoHost stops the host on a node cleanly. The next one joins during or after the drain.
func (w *world) restartGoHost(r *rand.Rand) {
	n, _ := w.anyNode(r)
	if n == nil {
		return
	}
	absence, ok := w.counters.beginFault(r, "Go stop", 2*time.Second)
	if ok {
		defer w.disturbHost(n.Name, "stop")()
		w.tellHost(n, "StopHosts")
		time.Sleep(absence)
		w.tellHost(n, "StartHosts")
	}
}

// erlangHost is an Erlang node on the clients' machine that hosts and calls counters. One goroutine
// at a time uses it, apart from the callers of transfer.
type erlangHost struct {
	w             *world
	name, library string
	node          *beam.Node
	// clockFlags make its clock wrong.
	clockFlags []string
	// pending are its calls without a result, by number.
	pending map[int]*increment
	// busy is held during an evaluation, and during a fault.
	busy sync.Mutex
}

// addErlangHosts returns when the new hosts run their shares, so that they meet the first faults.
func (w *world) addErlangHosts(library string) {
	var starts sync.WaitGroup
	clock := hooks.BuildErlangClock(w.t)
	for i, offset := range []time.Duration{-maxClockOffset, maxClockOffset} {
		e := &erlangHost{w: w, name: fmt.Sprint(erlangHostPrefix, i), library: library, clockFlags: clock.Flags(offset)}
		w.counters.erlang = append(w.counters.erlang, e)
		starts.Go(e.start)
	}
	starts.Wait()
	require.False(w.t, w.t.Failed())
	require.Empty(w.t, w.awaitPlacement())
}

// run alternates between calls and each kind of fault in turn, until the clients stop. A fault
// waits until the host has instances: otherwise, on a loaded machine, the next one would come
// before the host has taken over anything.
func (e *erlangHost) run(r *rand.Rand) {
	faults := []func(*rand.Rand){e.pause, e.restartHost, e.kill}
	turn, hosting := r.IntN(len(faults)), true
	for e.callFor(r, time.Second+pause(r, 2*time.Second)) {
		if !hosting {
			hosting = len(e.running()) > 0
			continue
		}
		e.busy.Lock()
		faults[turn%len(faults)](r)
		e.busy.Unlock()
		turn, hosting = turn+1, false
	}
	e.awaitResults()
}

func (e *erlangHost) awaitResults() {
	expect.Eventually(e.w.t, "all calls of "+e.name+" return", func() bool {
		e.collect("ok")
		return len(e.pending) == 0
	})
}

func (e *erlangHost) start() {
	// Schedulers that wait actively would take CPU time from the nodes.
	flags := []string{"+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none", "-env", alarms.JournalEnv, e.w.alarmJournal,
		"-env", transfers.JournalEnv, e.w.transferJournal}
	e.node = e.w.newLibrary(e.name, e.library, append(flags, e.clockFlags...)...).node
	e.pending = make(map[int]*increment)
	e.node.LoadErlang("testdata/chaos_counter.erl")
	e.node.LoadErlang("../support/alarms/testdata/chaos_timer.erl")
	e.node.LoadErlang("../support/transfers/testdata/chaos_account.erl")
	e.startHost()
}

func (e *erlangHost) startHost() {
	e.node.Eval("chaos_counter:start_hosts(%d)", agent.Counters.Shutdown.Milliseconds())
}

// pause suspends the node, often for longer than the silence timeout. Its instances then resume
// beside their successors.
func (e *erlangHost) pause(r *rand.Rand) {
	length, ok := e.w.counters.beginFault(r, "Erlang pause", 10*time.Second)
	if ok {
		defer e.w.disturbHost(e.node.Name, "pause")()
		e.node.Pause()
		time.Sleep(length)
		e.node.Continue()
	}
}

func (e *erlangHost) restartHost(r *rand.Rand) {
	absence, ok := e.w.counters.beginFault(r, "Erlang stop", 2*time.Second)
	if ok {
		defer e.w.disturbHost(e.node.Name, "stop")()
		e.node.Eval("chaos_counter:stop_hosts()")
		time.Sleep(absence)
		e.startHost()
	}
}

// kill leaves the pending calls indeterminate.
func (e *erlangHost) kill(r *rand.Rand) {
	absence, ok := e.w.counters.beginFault(r, "Erlang kill", 2*time.Second)
	if ok {
		defer e.w.disturbHost(e.node.Name, "kill")()
		e.node.Kill()
		time.Sleep(absence)
		e.start()
	}
}

// callFor makes concurrent calls for some time. It returns false if the clients must stop.
func (e *erlangHost) callFor(r *rand.Rand, length time.Duration) bool {
	for end := time.Now().Add(length); time.Now().Before(end); {
		select {
		case <-e.w.counters.stop:
			return false
		case <-time.After(pause(r, 40*time.Millisecond)):
		}
		e.send(e.w.counters.draw(r, e.node.Name))
	}
	return true
}

// callFromErlang has the Erlang hosts increment each counter once, after the clients have stopped.
func (c *counters) callFromErlang() {
	for first, e := range c.erlang {
		var calls []*increment
		for index := first; index < counterCount; index += len(c.erlang) {
			calls = append(calls, c.begin(e.node.Name, counterID(index), agent.Acknowledge, expect.Timeout/2))
		}
		e.send(calls...)
	}
	for _, e := range c.erlang {
		e.awaitResults()
	}
}

// send makes calls without waiting for their results.
func (e *erlangHost) send(calls ...*increment) {
	var expressions []string
	for _, i := range calls {
		e.pending[i.Number] = i
		expressions = append(expressions, fmt.Sprintf("chaos_counter:send(<<%q>>, %d, %s, %d)", i.ID, i.Number, i.Then, i.Timeout.Milliseconds()))
	}
	e.collect(strings.Join(expressions, ", "))
}

// collect evaluates an expression, and then records the results that have arrived.
func (e *erlangHost) collect(expression string) {
	var results []struct {
		Number  int           `etf:"number"`
		Receipt agent.Receipt `etf:"receipt"`
		Error   etf.Atom      `etf:"error"`
	}
	e.evalInto(&results, expression+", chaos_counter:results()")
	for _, result := range results {
		i := e.pending[result.Number]
		delete(e.pending, i.Number)
		i.end, i.err = now(), errors.New(string(result.Error))
		switch result.Error {
		case "":
			i.outcome, i.receipt, i.err = found, result.Receipt, nil
		case "indeterminate":
		case "unavailable", "start_failed", "busy", "full", "not_started":
			i.outcome = refused
		default:
			assert.Fail(e.w.t, "a call of an entity has an undocumented result", "%s", i)
		}
	}
}

// running returns the id of each instance on the node.
func (e *erlangHost) running() (ids []string) {
	e.evalInto(&ids, "chaos_counter:running()")
	return ids
}

func (e *erlangHost) evalInto(v any, expression string) {
	e.busy.Lock()
	defer e.busy.Unlock()
	text := e.node.Eval("%s", expression)
	value, err := term.Parse(text)
	require.NoError(e.w.t, err, text)
	raw, err := term.Encode(value)
	require.NoError(e.w.t, err, text)
	require.NoError(e.w.t, term.DecodeInto(raw, v), text)
}
