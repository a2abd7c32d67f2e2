//go:build linux

package lasting

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/mix"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "the number of seeds for TestMoreSeeds")
)

const (
	// minValueBytes is the length of the shortest value, and maxOverwriteBytes ends its growth.
	minValueBytes, maxOverwriteBytes = 8, 64 << 10
	// reserved is the number of leases, and of short keys, that are put before the mix for the
	// checks.
	reserved = 8
	// checkedEntities bounds the entities whose states one check reads.
	checkedEntities = 16
)

// scenario is what a seed determines. The writes then depend on the cluster's results, so the same
// seed makes the same finding likely, not certain.
type scenario struct {
	room
	isMemberDown bool
	// mix has each action as often as it is likely.
	mix []action
	// maxValueBytes bounds the values of the mix, and keyBytes is the length of its transient keys.
	maxValueBytes, keyBytes int
	// ballastBytes is the length of the mutable values that fill what the mix leaves.
	ballastBytes int
	// mixedWrites is the length of the mix, both before the ballast and in the full cluster.
	mixedWrites int
}

// drawScenario gives any four consecutive seeds a quota and a disk, each with and without a member
// down. In half of the mixes a few actions are alone, because many would hide what one exhausts.
func drawScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := scenario{room: room{isPersistent: true, volumeMegabytes: 5 + r.IntN(4)}, isMemberDown: seed/2%2 == 1,
		maxValueBytes: logUniform(r, 16, 16<<10), keyBytes: logUniform(r, 8, 200), ballastBytes: logUniform(r, minValueBytes, 4<<10),
		mixedWrites: logUniform(r, 2000, 20_000)}
	if seed%2 == 0 {
		s.room = room{isPersistent: r.IntN(2) == 0, quotaBytes: logUniform(r, 256<<10, 2<<20)}
	}
	count := len(actions)
	if r.IntN(2) == 0 {
		count = 1 + r.IntN(4)
	}
	for _, i := range r.Perm(len(actions))[:count] {
		s.mix = append(s.mix, slices.Repeat(actions[i:i+1], logUniform(r, 1, 20))...)
	}
	return s
}

func (s scenario) roomBytes() int { return s.quotaBytes + s.volumeMegabytes<<20 }

func (s scenario) String() string {
	weights := make(map[string]int)
	for _, a := range s.mix {
		weights[a.name]++
	}
	return fmt.Sprintf("%+v, member down: %v, values of up to %d bytes, keys of %d, ballast of %d, twice %d writes of %v",
		s.room, s.isMemberDown, s.maxValueBytes, s.keyBytes, s.ballastBytes, s.mixedWrites, weights)
}

// The quick scenarios have all actions, and few writes.
func TestFullClusterKeepsWorking(t *testing.T) {
	for name, s := range map[string]scenario{
		"quota with a member down": {room: room{quotaBytes: 256 << 10}, isMemberDown: true, ballastBytes: 1 << 10},
		"disk":                     {room: room{isPersistent: true, volumeMegabytes: 5}, ballastBytes: 16 << 10},
	} {
		s.mix, s.maxValueBytes, s.keyBytes, s.mixedWrites = actions, 2<<10, 100, 256
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runScenario(t, *firstSeed, s)
		})
	}
}

// TestMoreSeeds has no subtests without the flag -seeds.
func TestMoreSeeds(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			runScenario(t, seed, drawScenario(seed))
		})
	}
}

func runScenario(t *testing.T, seed uint64, s scenario) {
	m := newMixer(newWorld(t, seed, s.room), s)
	t.Log(s)
	defer func() { t.Logf("accepted: %v\nrefused: %v\nindeterminate: %v", m.Accepted, m.Refused, m.Indeterminate) }()
	p := m.prepare()
	absent := m.anyNode()
	if s.isMemberDown {
		m.kill(absent)
	}
	m.step("the mix", m.runMix)
	m.step("the ballast", m.fill)
	m.step("the mix in the full cluster", m.runMix)
	m.step("the checks after the mix", func() { m.requireService(p) })
	m.step("the backlog", m.drainBacklog)
	m.step("the release of the holders", func() { m.CallAll("ReleaseAll", expect.Timeout) })
	if s.isPersistent {
		m.step("the restart", m.restartAll)
		m.step("the checks after the restart", func() { m.requireService(p) })
	}
	m.step("the replacement", func() { m.replace(absent.Number) })
	m.step("the checks after the replacement", func() { m.requireService(p) })
	m.step("the deletes", m.deleteAll)
	m.step("the new writes", m.requireWritesResume)
}

// step runs a part of the scenario, and logs its time.
func (m *mixer) step(name string, run func()) {
	m.t.Helper()
	began := time.Now()
	defer func() { m.t.Logf("%s took %v", name, time.Since(began).Round(time.Millisecond)) }()
	run()
	for _, n := range m.Nodes {
		require.True(m.t, n.Running(), "%s has exited", n.Name)
		require.False(m.t, strings.Contains(n.Log(), "reserve is exhausted"), "%s has exhausted its reserve", n.Name)
	}
}

// probes has the writes that must work in a full cluster. Each check uses one of the deletes.
type probes struct{ renewals, deletes []writes.Write }

// prepare creates the keys of the probes, and something for each action to apply to.
func (m *mixer) prepare() *probes {
	var p probes
	for range reserved {
		lease := writes.Write{Kind: writes.PutExpiring, Key: m.TrackedKey(), Value: m.Text(0), Lifetime: longLifetime}
		key := writes.Write{Kind: writes.Set, Key: m.TrackedKey(), Value: m.Text(0)}
		m.Require("the first writes", lease, key)
		p.renewals = append(p.renewals, writes.Write{Kind: writes.Renew, Key: lease.Key, Lifetime: longLifetime})
		p.deletes = append(p.deletes, writes.Write{Kind: writes.Delete, Key: key.Key})
		m.offer(m.create(writes.Set), m.create(writes.PutExpiring), m.create(writes.Transact), m.newEntity(writes.Save))
	}
	return &p
}

// runMix ends early if held locks have taken all their room. A Go lock then waits for room, so each
// further batch would take its whole timeout.
func (m *mixer) runMix() {
	for range m.mixedWrites / mix.BatchSize {
		began := time.Now()
		m.offer(m.drawBatch(mix.BatchSize)...)
		if time.Since(began) >= cluster.DefaultTimeout {
			return
		}
	}
}

// fill puts mutable keys until the cluster refuses even the shortest values.
func (m *mixer) fill() {
	written, length := 0, m.ballastBytes
	for {
		var batch []writes.Write
		for range mix.BatchSize {
			batch = append(batch, writes.Write{Kind: writes.Set, Key: m.TrackedKey(), Value: m.Text(length)})
		}
		accepted := m.offer(batch...)
		written += accepted * length
		require.Less(m.t, written, 2*m.roomBytes(), "the cluster does not become full")
		switch {
		case accepted > 0:
		case length > minValueBytes:
			length = max(length/8, minValueBytes)
		default:
			return
		}
	}
}

// requireService fills the cluster again, and requires that reads, renewals and deletes work.
func (m *mixer) requireService(p *probes) {
	m.fill()
	m.Verify(m.anyNode())
	m.Require("renewals work", p.renewals...)
	var reads []writes.Write
	for _, id := range slices.Sorted(maps.Keys(m.states))[:min(len(m.states), checkedEntities)] {
		reads = append(reads, writes.Write{Kind: writes.CheckState, Key: id, Value: m.states[id]})
	}
	m.Require("entities are readable", reads...)
	m.Require("deletes work", p.deletes[0])
	p.deletes = p.deletes[1:]
}

// drainBacklog starts the hosts of the waiting messages, whose handlers free room.
func (m *mixer) drainBacklog() {
	m.CallAll("StartSinks", struct{}{})
	for receivers := range slices.Chunk(m.backlog, mix.BatchSize) {
		var checks []writes.Write
		for _, id := range receivers {
			checks = append(checks, writes.Write{Kind: writes.CheckDelivered, Key: id})
		}
		m.Await("the backlog drains", checks...)
	}
}

// restartAll kills the running nodes of the full cluster, and starts them again.
func (m *mixer) restartAll() {
	m.fill()
	var numbers []int
	for _, n := range m.Nodes {
		numbers = append(numbers, n.Number)
		n.Kill()
	}
	m.Nodes = nil
	m.start(numbers...)
}

// replace gives the seat of a member of the full cluster to an empty node with equal room.
func (m *mixer) replace(number int) {
	m.fill()
	if i := slices.IndexFunc(m.Nodes, func(n *cluster.Node) bool { return n.Number == number }); i >= 0 {
		m.kill(m.Nodes[i])
	}
	m.wipe(number)
	m.start(number)
	other := m.Nodes[0]
	m.kill(other) // each quorum now needs the replacement
	m.Verify(m.Nodes[1])
	if !m.isMemberDown {
		m.start(other.Number)
	}
}

// deleteAll deletes everything but the permanent keys and the receipts.
func (m *mixer) deleteAll() {
	deletes := []writes.Write{{Kind: writes.Empty}}
	for _, key := range m.Keys() {
		if !m.permanent[key] {
			deletes = append(deletes, writes.Write{Kind: writes.Delete, Key: key})
		}
	}
	for _, id := range m.entityIDs {
		deletes = append(deletes, writes.Write{Kind: writes.DeleteEntity, Key: id})
	}
	m.Require("deletes work", deletes...)
	m.Verify(m.anyNode())
}

// requireWritesResume requires that new data of each kind is accepted, and then a quarter of the
// room.
func (m *mixer) requireWritesResume() {
	const values = 32
	m.maxValueBytes = minValueBytes
	m.Await("writes resume", m.create(writes.Set), m.create(writes.Transact), m.create(writes.PutExpiring), m.create(writes.PutPermanent),
		m.newEntity(writes.Save), m.newEntity(writes.SaveOnce), m.transient(writes.Post), m.transient(writes.PutEmptiable),
		m.held(writes.Lock, false), m.held(writes.HTTPSession, false))
	for range values {
		m.Await("the room returns", writes.Write{Kind: writes.Set, Key: m.TrackedKey(), Value: m.Text(m.roomBytes() / 4 / values)})
	}
	m.Verify(m.anyNode())
}
