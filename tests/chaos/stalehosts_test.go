//go:build linux

package chaos

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/placement"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/batching"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A stale instance serves only from the end of a pause until its host detects the loss, and a
// schedule seldom has a request in that time. So each run begins with that case, for a Go host and
// the Erlang hosts at once. checkCounter judges the calls at the end, with all others.

const (
	// staleEntities is the number of entities of each kind that are called on a paused host.
	staleEntities = 3
	// queueTime is the time for the requests to reach a paused host, and staleTime is how long it
	// then stays partitioned. A slow machine can make the check miss a fault, but not fail.
	queueTime, staleTime = 50 * time.Millisecond, 300 * time.Millisecond
)

// staleEntity is an entity whose host is paused.
type staleEntity struct {
	id  string
	log *callLog
	// increment is the request that saves, and method is that of a node's agent for the kind.
	increment agent.Sequel
	method    string
	// host is a Go node, or else erlang is set.
	host   *cluster.Node
	erlang *erlangHost
}

// callStaleHosts pauses some hosts until successors have saved, and then queues requests at them
// whose replies need no save. No other client may be running.
//
// It deletes the host keys instead of waiting for the silence timeout. A partition keeps the hosts
// from learning that before they handle the requests.
func (w *world) callStaleHosts() {
	if w.o.upgrade || w.o.size < 3 { // the last release confirms no reply, and the pause must leave a quorum
		return
	}
	victim, other, erlang := w.hosts[0], w.hosts[1].node, w.counters.erlang
	entities := w.pickStaleEntities(victim.node)
	w.incrementEach(other, entities)

	paused := []string{victim.node.Name}
	resumes, heals := []func(){w.begin(fault{kind: "pause", x: victim.index})}, []func(){w.begin(fault{kind: "isolate", x: victim.index})}
	for _, e := range erlang {
		e.node.Pause()
		paused, resumes = append(paused, e.node.Name), append(resumes, e.node.Continue)
	}
	if len(erlang) > 0 {
		heals = append(heals, w.begin(fault{kind: "isolate", x: w.nodes}))
	}
	assert.NoError(w.t, other.Agent.Call("DeleteHostKeys", paused, &struct{}{}, agentPatience))
	w.incrementEach(other, entities)

	var calls sync.WaitGroup
	w.queueUnsavedCalls(entities, &calls)
	runAfter(queueTime, resumes)
	runAfter(staleTime, heals)
	calls.Wait()
	w.waitSeats()
	require.False(w.t, w.t.Failed())
	require.Empty(w.t, w.awaitPlacement())
}

func runAfter(delay time.Duration, steps []func()) {
	time.Sleep(delay)
	for _, step := range steps {
		step()
	}
}

// pickStaleEntities returns entities of both kinds on a Go node, and counters on each Erlang host.
func (w *world) pickStaleEntities(n *cluster.Node) (entities []staleEntity) {
	var goNodes []string
	for _, h := range w.hosts {
		goNodes = append(goNodes, h.node.Name)
	}
	nodes := slices.Clone(goNodes)
	for _, e := range w.counters.erlang {
		nodes = append(nodes, e.node.Name)
	}
	add := func(e staleEntity, host string, among []string, id func(int) string) {
		for i, left := 0, staleEntities; left > 0; i++ {
			e.id = id(i)
			if placement.Host(among, e.id) == host {
				entities, left = append(entities, e), left-1
			}
		}
	}
	add(staleEntity{log: &w.batches.callLog, increment: batching.Add, method: "CallBatchingCounter", host: n}, n.Name, goNodes,
		func(i int) string { return fmt.Sprint("stale", i) })
	counter := staleEntity{log: &w.counters.callLog, increment: agent.Acknowledge, method: "CallCounter", host: n}
	add(counter, n.Name, nodes, counterID)
	for _, e := range w.counters.erlang {
		counter.host, counter.erlang = nil, e
		add(counter, e.node.Name, nodes, counterID)
	}
	return entities
}

// incrementEach returns when each entity has acknowledged an increment from a node.
func (w *world) incrementEach(n *cluster.Node, entities []staleEntity) {
	var calls sync.WaitGroup
	for _, e := range entities {
		calls.Go(func() {
			timeout := 50 * time.Millisecond // short at first, because the call may go to a paused host
			assert.True(w.t, expect.Within(expect.Timeout, func() bool {
				timeout = min(2*timeout, 5*time.Second)
				i := e.log.begin(n.Name, e.id, e.increment, timeout)
				w.callInGo(n, e.method, i)
				return i.outcome == found
			}), "%s acknowledges an increment", e.id)
		})
	}
	calls.Wait()
}

// queueUnsavedCalls has the host of each entity call it with one of the requests that save nothing.
func (w *world) queueUnsavedCalls(entities []staleEntity, calls *sync.WaitGroup) {
	const timeout = 5 * time.Second
	ofErlang := make(map[*erlangHost][]*increment)
	for index, e := range entities {
		then := batching.Unsaved[index%len(batching.Unsaved)]
		if e.erlang != nil {
			ofErlang[e.erlang] = append(ofErlang[e.erlang], e.log.begin(e.erlang.node.Name, e.id, then, timeout))
			continue
		}
		i := e.log.begin(e.host.Name, e.id, then, timeout)
		calls.Go(func() { w.callInGo(e.host, e.method, i) })
	}
	for e, queued := range ofErlang {
		calls.Go(func() {
			e.send(queued...)
			e.awaitResults()
		})
	}
}
