package membership

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// One of the two sources of a recovery restarts without its state before all members have merged
// from it. That merge can never complete, so the voting members recover again.
func TestRecoveryRepeatsAfterSourceIsLost(t *testing.T) {
	id := func(name string, inc uint64) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: inc} }
	cfg := &paxos.Config{Cluster: 7, Epoch: 4, Size: 4,
		Seats: []paxos.Seat{{Node: id("a", 3), Since: 3, Replaced: true}, {Node: id("b", 2), Since: 4, Replaced: true}, {Node: id("c", 2), Since: 4, Replaced: true}, {Node: id("d", 1), Since: 1, Replaced: false}},
		Reset: paxos.Reset{Epoch: 4, Sources: []paxos.NodeID{id("a", 3), id("d", 1)}, Need: 2}}
	m := NewMember(id("a", 3), 3, 4, 1, paxos.DefaultTiming, acceptor.NewAcceptor(id("a", 3)))
	m.cfg, m.done = cfg, 4
	for _, p := range []struct {
		id   paxos.NodeID
		done paxos.Epoch
	}{{id("b", 2), 0}, {id("c", 2), 4}, {id("d", 2), 0}} {
		m.peers[p.id.Name] = &peer{id: p.id, connected: true, hello: paxos.Hello{Config: *cfg, Done: p.done}}
	}
	s, ok := m.wantRecovery()
	require.True(t, ok)
	require.Equal(t, stepRecover, s.kind)
	require.Equal(t, []paxos.NodeID{id("a", 3), id("c", 2)}, s.kept)
	require.Equal(t, []paxos.NodeID{id("b", 2), id("d", 2)}, s.others)
}

// Five members shrink to four, and two of those lose their state before the merge. An entry that
// three of the five chose may be on neither survivor, so they re-bootstrap. A survivor that has
// merged stores the entry.
func TestRecoveryDuringResizeNeedsMergedSurvivor(t *testing.T) {
	id := func(name string, inc uint64) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: inc} }
	sources := []paxos.NodeID{id("a", 1), id("b", 1), id("c", 1), id("d", 1), id("e", 1)}
	for _, c := range []struct {
		merged paxos.Epoch
		kind   stepKind
		need   int
	}{{0, stepRebootstrap, 2}, {2, stepRecover, 2}} {
		cfg := &paxos.Config{Cluster: 7, Epoch: 2, Size: 4, Reset: paxos.Reset{Epoch: 2, Sources: sources, Need: 3},
			Seats: []paxos.Seat{{Node: id("a", 1), Since: 1, Replaced: false}, {Node: id("c", 1), Since: 1, Replaced: false}, {Node: id("d", 1), Since: 1, Replaced: false}, {Node: id("e", 1), Since: 1, Replaced: false}}}
		m := NewMember(id("d", 1), 1, 5, 1, paxos.DefaultTiming, acceptor.NewAcceptor(id("d", 1)))
		m.cfg, m.done = cfg, c.merged
		for _, p := range []paxos.NodeID{id("a", 2), id("c", 2), id("e", 1)} {
			m.peers[p.Name] = &peer{id: p, connected: true, hello: paxos.Hello{Config: *cfg}}
		}
		s, ok := m.wantRecovery()
		require.True(t, ok)
		require.Equal(t, c.kind, s.kind)
		require.Equal(t, c.need, m.recoverySources(s.kept))
	}
}

// A node restarts and regains its seat before another member notices. That member still sees the
// earlier incarnation as a spare, and must not give it a vacant seat.
func TestEarlierIncarnationGetsNoSeat(t *testing.T) {
	now, before := paxos.NodeID{Name: "d", Incarnation: 2}, paxos.NodeID{Name: "d", Incarnation: 1}
	cfg := &paxos.Config{Cluster: 7, Epoch: 3, Size: 5, Seats: []paxos.Seat{{Node: paxos.NodeID{Name: "a", Incarnation: 1}, Since: 1}, {Node: paxos.NodeID{Name: "b", Incarnation: 1}, Since: 1},
		{Node: paxos.NodeID{Name: "c", Incarnation: 1}, Since: 1}, {Node: now, Since: 3, Replaced: true}}}
	m := NewMember(paxos.NodeID{Name: "a", Incarnation: 1}, 1, 5, 1, paxos.DefaultTiming, acceptor.NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1}))
	m.cfg = cfg
	for _, n := range []paxos.NodeID{{Name: "b", Incarnation: 1}, {Name: "c", Incarnation: 1}, before} {
		m.peers[n.Name] = &peer{id: n, connected: true, hello: paxos.Hello{Config: *cfg}}
		m.names = append(m.names, n.Name)
	}
	s, wants := m.want()
	require.False(t, wants && s.delay < paxos.DefaultTiming.Replace, s.name)
}

// memberOf is the first member of a configuration.
func memberOf(cfg *paxos.Config) *Member {
	m := NewMember(cfg.Seats[0].Node, 1, cfg.Size, 1, paxos.DefaultTiming, acceptor.NewAcceptor(cfg.Seats[0].Node))
	m.cfg = cfg
	return m
}

// Each short-lived node has a new name.
func TestFormerPeersAreBounded(t *testing.T) {
	cfg, out := paxos.NewConfig(7, 3, []paxos.NodeID{{Name: "a", Incarnation: 1}, {Name: "b", Incarnation: 1}, {Name: "c", Incarnation: 1}}), &paxos.Output{}
	m := memberOf(&cfg)
	m.PeerUp("c", out)
	m.OnHello(paxos.NodeID{Name: "c", Incarnation: 1}, paxos.Hello{Size: 3, Incarnation: 1, Config: cfg}, out)
	for i := range 10 * maxFormerPeers {
		name := fmt.Sprint("visitor", i)
		m.PeerUp(name, out)
		if i%2 == 0 { // it has a store
			m.OnHello(paxos.NodeID{Name: name, Incarnation: uint64(i + 1)}, paxos.Hello{Size: 3, Incarnation: uint64(i + 1)}, out)
		}
		m.PeerDown(name, out)
		out.Reset()
	}
	require.Len(t, m.peers, 1+maxFormerPeers)
	require.Len(t, m.names, 1+maxFormerPeers)
	m.PeerDown("c", out)
	require.Contains(t, m.peers, "c", "it has a seat")
}

// Short-lived clusters, such as those of tests, may appear on the same network.
func TestForeignClustersAreBounded(t *testing.T) {
	cfg, out := paxos.NewConfig(1<<40, 1, []paxos.NodeID{{Name: "a", Incarnation: 1}}), &paxos.Output{}
	m := memberOf(&cfg)
	for i := range paxos.ClusterID(10 * maxFormerPeers) {
		m.noteForeign(&paxos.Config{Cluster: i + 1, Epoch: 1}, out)
	}
	require.Len(t, out.Notes, 10*maxFormerPeers)
	require.LessOrEqual(t, len(m.foreign), maxFormerPeers)
}

// Each command that connects briefly to one member creates a route on the others.
func TestRoutesAreBounded(t *testing.T) {
	cfg, out := paxos.NewConfig(7, 3, []paxos.NodeID{{Name: "b", Incarnation: 1}, {Name: "a", Incarnation: 1}, {Name: "c", Incarnation: 1}}), &paxos.Output{}
	m := memberOf(&cfg)
	m.PeerUp("a", out)
	known := len(m.names)
	for i := range 5 * maxRoutes {
		m.RecordRoute(0, fmt.Sprint("command", i), "a")
	}
	require.Len(t, m.names, known)
	require.LessOrEqual(t, len(m.relays.of), maxRoutes+5)
	require.True(t, m.relays.Has(fmt.Sprint("command", 5*maxRoutes-1)))
}

func TestAdoptingEarlierEpochIsViolation(t *testing.T) {
	self := paxos.NodeID{Name: "a", Incarnation: 1}
	m := NewMember(self, 1, 1, 1, paxos.DefaultTiming, acceptor.NewAcceptor(self))
	m.cfg = &paxos.Config{Cluster: 7, Epoch: 4, Size: 1}
	var out paxos.Output
	earlier := &paxos.Config{Cluster: 7, Epoch: 3, Size: 1}
	m.adoptIfNewer(self, earlier, &out) // a delayed message of a peer is legitimate
	defer func() {
		v, _ := recover().(paxos.Violation)
		require.Equal(t, paxos.EpochRises, v.Invariant)
		require.Zero(t, out)
	}()
	m.adopt(earlier, &out)
}
