//go:build linux

package chaos

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/mix"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

// With -phase, one condition lasts before the schedule begins. All clients of the run continue
// meanwhile, and one more writes and deletes ten times the room of a member.

// The phases.
const (
	// downPhase kills a member, and isolatedPhase partitions it. Only the latter lets an in-memory
	// member return with outdated entries.
	downPhase, isolatedPhase = "down", "isolated"
	fullPhase                = "full"
)

const (
	// minTurnovers is how many times its room a member must write and delete.
	minTurnovers = 10
	// minTurnoverTime limits the rate of that. A tombstone waits a second for its collection in any
	// cluster, so a higher rate would fill even one with all its members.
	minTurnoverTime = 2 * time.Second
	// longValueBytes is the length of the values that make up most of that, and of those that fill
	// the cluster.
	longValueBytes = 24 << 10
	// longKeyBytes is the length of their keys while a member is absent. The tombstones alone then
	// exceed the room.
	longKeyBytes = 4 << 10
	// heldBytes is the length of the names and values of locks and sessions.
	heldBytes = 400
	// phasePause slows the other clients down, which would otherwise take most of the CPU time.
	phasePause = 500 * time.Millisecond
	// longBatches is the number of batches of long values in a round. The round's other writes take
	// several times as long as one batch.
	longBatches = 3
	// concurrentOverwrites bounds the long values in flight in a full cluster. The short writes of
	// other clients wait behind them, and behind the cleaning of their small segments.
	concurrentOverwrites = 8
)

// heldKinds are the writes that a full cluster accepts too.
var heldKinds = []writes.Kind{writes.Lock, writes.Session, writes.HTTPSession, writes.Name}

// phase is the state of a long phase.
type phase struct {
	*world
	client *mix.Client
	began  time.Time
	// written counts the bytes of the accepted keys and values, and erased the keys among them.
	written, erased int
}

// mayBeFull reports whether any write that needs room may be refused.
func (o *options) mayBeFull() bool { return o.fill || o.phase == fullPhase }

func (o *options) roomBytes() int { return o.roomMegabytes << 20 }

// memoryBytes returns the memory for the data of a node, or 0 if that is the machine's.
func (o *options) memoryBytes() int {
	if o.phase == "" || o.disk {
		return 0
	}
	return o.roomBytes()
}

// preparePhase checks the options of a run with a phase.
func (o *options) preparePhase(t require.TestingT) {
	require.Contains(t, []string{downPhase, isolatedPhase, fullPhase}, o.phase, "-phase")
	require.False(t, o.fill || o.evict || o.upgrade, "-phase excludes -fill, -evict, -damage and -upgrade")
	require.True(t, o.spares == 0 || o.phase == fullPhase, "a spare would replace the member of -phase %s", o.phase)
	o.data = preload.Options{} // ten times their size would take hours
}

// runPhase runs the phase, and returns a check for the end of the run.
func (w *world) runPhase() (verify func()) {
	var nodes []*cluster.Node
	for _, h := range w.hosts {
		nodes = append(nodes, h.node)
	}
	p := &phase{world: w, client: mix.NewClient(w.t, w.o.seed, nodes), began: time.Now()}
	w.setExtraPause(phasePause)
	defer w.setExtraPause(0)
	if w.o.phase == fullPhase {
		p.stayFull()
	} else {
		p.stayAbsent(w.hosts[w.random.IntN(len(w.hosts))])
	}
	w.t.Logf("the phase %q took %v; accepted: %v; refused: %v; indeterminate: %v", w.o.phase,
		time.Since(p.began).Round(time.Second), p.client.Accepted, p.client.Refused, p.client.Indeterminate)
	p.verify()
	return p.verify
}

func (w *world) setExtraPause(d time.Duration) {
	w.extraPause.Store(int64(d))
	if w.o.entities {
		w.counters.extraPause.Store(int64(d))
		w.batches.extraPause.Store(int64(d))
	}
}

// verify requires on each node that no key of the phase is lost, outdated, or back after its
// deletion.
func (p *phase) verify() {
	for _, h := range p.hosts {
		p.client.Verify(h.node)
		p.client.AwaitNoTransientKeys(h.node)
	}
}

func (p *phase) turnovers() int { return p.written / p.o.roomBytes() }

// offer sends writes that replace or erase what they put, and counts the accepted ones.
func (p *phase) offer(batch ...writes.Write) (accepted []writes.Write) {
	began, before, bytes := time.Now(), p.turnovers(), 0
	accepted = p.client.Offer(batch...)
	for _, w := range accepted {
		bytes += len(w.Key) + len(w.Value)
	}
	p.written += bytes
	time.Sleep(minTurnoverTime*time.Duration(bytes)/time.Duration(p.o.roomBytes()) - time.Since(began))
	if p.turnovers() > before {
		p.t.Logf("the phase has written %d times the room after %v", p.turnovers(), time.Since(p.began).Round(time.Second))
	}
	return accepted
}

func (p *phase) drawHeld() (batch []writes.Write) {
	for _, kind := range heldKinds {
		batch = append(batch, p.client.Churn(kind, heldBytes, heldBytes))
	}
	return batch
}

// stayAbsent keeps a member away while the others erase far more keys than they have room for.
func (p *phase) stayAbsent(absent *host) {
	c := p.client
	witnesses := c.PutWitnesses()
	others := slices.DeleteFunc(slices.Clone(p.hosts), func(h *host) bool { return h == absent })
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *cluster.Node) bool { return n == absent.node })
	comeBack := p.remove(absent)
	c.ChangeWitnesses(witnesses)
	c.Await("the entities have left the absent member", p.drawCalls(4*mix.BatchSize)...)
	for p.turnovers() < minTurnovers {
		batch := append(p.drawHeld(), c.Churn(writes.PutExpiring, longKeyBytes, heldBytes), c.Churn(writes.Post, 0, heldBytes))
		batch = append(batch, p.drawCalls(1)...)
		for len(batch) < longBatches*mix.BatchSize {
			batch = append(batch, c.Churn(writes.SetAndDelete, longKeyBytes, longValueBytes))
		}
		p.erased += len(p.offer(batch...))
		require.Empty(p.t, c.Refused, "writes were refused after %d bytes", p.written)
	}
	for _, h := range others {
		require.Zero(p.t, p.metric(h, "paxoskv_refused_writes_total"), "%s has refused writes of other clients", h.node.Name)
		require.Equal(p.t, 1, h.node.Cluster().Vacated, "the vacated seats on %s", h.node.Name)
		require.Less(p.t, h.node.Retained().Tombstones, p.erased/2, "%s has collected too few tombstones", h.node.Name)
	}
	comeBack()
}

func (p *phase) drawCalls(count int) (calls []writes.Write) {
	for range count {
		calls = append(calls, p.client.Churn(writes.SaveOnce, 0, 0))
	}
	return calls
}

// remove kills or isolates a member, and waits until the others have noticed. The returned function
// ends the fault, and waits until the member votes again.
func (p *phase) remove(h *host) (comeBack func()) {
	name := h.node.Name
	var end func()
	expect.Eventually(p.t, "the cluster is complete", p.complete)
	if p.o.phase == downPhase {
		end = p.kill("kill", []*host{h})
	} else {
		heal := p.begin(fault{kind: "isolate", x: h.index})
		end = func() {
			h.back = p.disturb(h.index, all, "merge")
			heal()
		}
	}
	for _, n := range p.client.Nodes {
		expect.Eventually(p.t, n.Name+" is disconnected from "+name, func() bool { return !slices.Contains(n.Cluster().Nodes, name) })
	}
	return func() {
		end()
		p.waitSeats()
		p.seeVotes()
	}
}

// stayFull keeps the cluster full, while values are overwritten, and new ones replace the oldest.
// Only new values may be refused.
func (p *phase) stayFull() {
	c := p.client
	counters := p.drawBallast(mix.BatchSize)
	nodes := c.Nodes
	for _, n := range slices.Concat(nodes, nodes) { // a node's first overwrites of a key need room
		c.Nodes = []*cluster.Node{n}
		for i := range counters {
			counters[i].Value = c.Text(longValueBytes)
		}
		c.Require("the overwritten keys are put", counters...)
	}
	c.Nodes = nodes
	ballast := p.topUp(nil)
	for p.turnovers() < minTurnovers {
		p.offer(p.drawHeld()...)
		for range longBatches {
			for i := range counters {
				counters[i].Value = c.Text(longValueBytes)
			}
			for batch := range slices.Chunk(counters, concurrentOverwrites) {
				p.offer(batch...)
			}
		}
		for kind := range c.Refused {
			require.Equal(p.t, writes.PutExpiring, kind, "a write that needs no room was refused after %d bytes", p.written)
		}
		c.Require("deletes work", writes.Write{Kind: writes.Delete, Key: ballast[0]})
		ballast = p.topUp(ballast[1:])
	}
	for _, h := range p.hosts {
		require.NotContains(p.t, h.node.Log(), "reserve is exhausted", h.node.Name)
	}
	var deletes []writes.Write
	for _, key := range ballast {
		deletes = append(deletes, writes.Write{Kind: writes.Delete, Key: key})
	}
	c.Require("deletes work", deletes...)
	c.Await("writes resume", p.drawBallast(mix.BatchSize)...)
}

func (p *phase) drawBallast(count int) (puts []writes.Write) {
	for range count {
		puts = append(puts, writes.Write{Kind: writes.Set, Key: p.client.TrackedKey(), Value: p.client.Text(longValueBytes)})
	}
	return puts
}

// topUp puts new keys until one is refused, and appends them to the ballast. They have a long TTL,
// so that their refusals are counted apart from those of overwrites.
func (p *phase) topUp(ballast []string) []string {
	refused := p.client.Refused[writes.PutExpiring]
	for count := 2; p.client.Refused[writes.PutExpiring] == refused; count = min(2*count, mix.BatchSize) {
		puts := p.drawBallast(count)
		for i := range puts {
			puts[i].Kind, puts[i].Lifetime = writes.PutExpiring, 24*time.Hour
		}
		for _, put := range p.client.Offer(puts...) {
			ballast = append(ballast, put.Key)
		}
		require.Less(p.t, len(ballast)*longValueBytes, 2*p.o.roomBytes(), "the cluster does not become full")
	}
	require.NotEmpty(p.t, ballast, "the cluster is full without any ballast")
	return ballast
}
