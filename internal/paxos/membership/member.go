package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// Member is the membership state of one node, whether it is a voting member or a spare: the adopted
// configuration, its votes on the next one, its merge, and the change that it proposes.
//
// Invariants:
//
//  1. A configuration is adopted only after it was chosen, and epochs only increase.
//  2. One member ID adopts only one cluster. The exceptions are a re-bootstrap that it voted for,
//     or that it learns of as a spare, and the return from an empty cluster of one.
//  3. It votes, on keys and on configurations, only while Voting.
type Member struct {
	self paxos.NodeID
	// incarnation identifies this run of the node in ballots on configurations.
	incarnation paxos.NodeID
	creation    uint32
	size        int
	seed        uint64
	timing      paxos.Timing
	acceptor    *acceptor.Acceptor

	cfg *paxos.Config
	// former is the last configuration of the cluster that this node has left. It is sent to nodes
	// that have an older one, in which they may still be members.
	former *paxos.Config
	// seat caches whether this node is a member of the configuration of, its merge epoch there, and
	// whether it votes during that merge.
	seat struct {
		of         *paxos.Config
		taken      bool
		mergeEpoch paxos.Epoch
		keepsVote  bool
	}
	// caughtUpInSeat is MemberState.CaughtUp.
	caughtUpInSeat paxos.Epoch
	// done is MemberState.Done.
	done paxos.Epoch
	// inherited is set while a member that has not merged has records from before it took its seat.
	inherited bool
	// next and bootstrap are this node's acceptors in two Paxos instances: the one that decides the
	// successor of cfg, and the one that bootstraps a cluster.
	next, bootstrap paxos.ConfigAcceptor
	// reserved is MemberState.Reserved.
	reserved    uint64
	merge       *merge
	saved       savedCapabilities
	role        paxos.Role
	replication replication
	space       space
	vacancy     vacancy

	peers map[string]*peer
	// names are the keys of peers, sorted.
	names []string
	// foreign are the other clusters that were detected and logged.
	foreign map[paxos.ClusterID]struct{}
	counter uint64
	round   *configRound
	// failedRounds counts the rounds for the wanted step that were preempted or timed out.
	// preempted is set from a nack until its backoff is drawn. No round starts before backoffUntil.
	failedRounds int
	preempted    bool
	backoffUntil int64
	// wantedSince is when the wanted step was first wanted, by its name.
	wantedSince map[string]int64
	// isRecoveryBarred is set if a recovery in this epoch would have to remove a survivor.
	isRecoveryBarred bool
	// lastHelloResend is when resendHellos last ran, and helloResends counts its runs.
	lastHelloResend int64
	helloResends    int
	// graceEnd is when the startup grace period expires, or 0 before the first Tick.
	graceEnd    int64
	resize      resize
	unconnected Unconnected
	// seeds is the last argument of SetSeeds.
	seeds []string
	older older
	// noBootstrap is set by DisableBootstrap.
	noBootstrap bool
	// relays are the current routes, and sentLinks is the list of connections that was last
	// broadcast: see relay.go.
	relays    *Relays
	sentLinks []paxos.NodeID
	// progress and check detect a rolled-back data directory: see progress.go and rollback.go.
	progress progress
	check    check
	// arrival and departure are the progress of this node's start and clean stop: see successor.go
	// and leave.go.
	arrival   arrival
	departure paxos.Departure
	// dispensable is the last argument of SetDispensable, or nil.
	dispensable *paxos.Epoch
}

// peer is the state of the current or last incarnation of another node.
type peer struct {
	id        paxos.NodeID
	connected bool
	hello     paxos.Hello
	// unanswered counts the Hello requests since its last Hello.
	unanswered int
	// links are the members to which it can relay, as it last reported. rerouted is when the route
	// to it was last confirmed by a message, or changed for lack of a reply.
	links    []paxos.NodeID
	rerouted int64

	capabilities capabilities
	// lastCapabilities are those that it reported last, on any connection, and lastCapabilitiesOf
	// is its ID then.
	lastCapabilities   capabilities
	lastCapabilitiesOf paxos.NodeID
	exchange           exchange
	leave              peerLeave
	// holdings are those that it announced last, as a node of holdingsCluster.
	holdings        paxos.Holdings
	holdingsCluster paxos.ClusterID
	// forecast is its last announcement on this connection, or nil.
	forecast *paxos.Forecast
	// intactIn is the epoch of its last Intact on this connection, or 0.
	intactIn paxos.Epoch
	// storages has the storage of its member IDs: see durability.go.
	storages map[paxos.NodeID]storage
	// awaitsCluster is set if it has requested a configuration on this connection, and had none.
	awaitsCluster bool
}

// NewMember returns an uninitialized member. seed must be random, because it determines the IDs of
// the clusters that the node bootstraps.
func NewMember(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing, keys *acceptor.Acceptor) *Member {
	t.ChunkBytes, t.Streams = cmp.Or(t.ChunkBytes, paxos.DefaultTiming.ChunkBytes), cmp.Or(t.Streams, paxos.DefaultTiming.Streams)
	t.StartupGrace, t.Reserve = cmp.Or(t.StartupGrace, paxos.DefaultTiming.StartupGrace), cmp.Or(t.Reserve, paxos.DefaultTiming.Reserve)
	return &Member{self: self, incarnation: self, creation: creation, size: size, seed: seed, timing: t, acceptor: keys,
		cfg: &paxos.Config{}, peers: make(map[string]*peer), foreign: make(map[paxos.ClusterID]struct{}),
		wantedSince: make(map[string]int64), space: space{announced: capacity.AmpleOutlook, quorum: capacity.AmpleOutlook}}
}

// Config returns the adopted configuration. Its Epoch is 0 on an uninitialized node.
func (m *Member) Config() *paxos.Config { return m.cfg }

// Size returns the cluster size or, on an uninitialized node, the size with which it was started.
func (m *Member) Size() int {
	if m.cfg.Epoch > 0 {
		return m.cfg.Size
	}
	return m.size
}

// Voting reports whether this node has merged or keeps its vote meanwhile, and has passed the check
// of its data directory.
func (m *Member) Voting() bool {
	return (m.HasMerged() || m.seat.keepsVote) && m.check.standing == paxos.Current
}

// HasMerged reports whether this node has a seat and does not have to merge.
func (m *Member) HasMerged() bool {
	if s := &m.seat; s.of != m.cfg { // cached, because every message calls this
		s.of, s.taken, s.mergeEpoch = m.cfg, m.cfg.Has(m.self), m.cfg.MergeEpoch(m.self)
		s.keepsVote = m.cfg.KeepsVote(m.self)
	}
	return m.seat.taken && m.seat.mergeEpoch <= m.done
}

// isMerged reports whether n is a member that is known to need no merge. Once true, it stays true
// for the epoch.
func (m *Member) isMerged(n paxos.NodeID) bool {
	return m.cfg.Has(n) && m.cfg.MergeEpoch(n) <= m.doneOf(n)
}

// mayVote reports whether n is a member that has merged, or keeps its vote meanwhile.
func (m *Member) mayVote(n paxos.NodeID) bool { return m.isMerged(n) || m.cfg.KeepsVote(n) }

// doneOf returns the last known MemberState.Done of a node in this cluster, or 0.
func (m *Member) doneOf(n paxos.NodeID) paxos.Epoch {
	if n == m.self {
		return m.done
	}
	if p := m.peers[n.Name]; p != nil && p.id == n && p.hello.Config.Cluster == m.cfg.Cluster {
		return p.hello.Done
	}
	return 0
}

// Connected reports whether the node with exactly this member ID is connected. This node counts as
// connected.
func (m *Member) Connected(n paxos.NodeID) bool {
	if n == m.self {
		return true
	}
	return m.ConnectedTo(n.Name) && m.peers[n.Name].id == n
}

// ConnectedTo reports whether a peer is directly connected.
func (m *Member) ConnectedTo(name string) bool {
	p := m.peers[name]
	return p != nil && p.connected
}

// present reports whether n is connected and has not joined another cluster, in which case it never
// votes in this one.
func (m *Member) present(n paxos.NodeID) bool {
	return n == m.self || m.Connected(n) && m.compatibleCluster(m.peers[n.Name].hello.Config.Cluster)
}

// Quorum reports whether this node is directly connected to a quorum of voting members. Ties to
// this node and configuration changes require that.
func (m *Member) Quorum() bool { return m.isQuorum(m.votes) }

// Serves reports whether this node reaches a quorum of voting members, directly or through relays.
func (m *Member) Serves() bool {
	return m.Quorum() || m.isQuorum(func(n paxos.NodeID) bool { return m.votes(n) || m.findRelay(n, "", nil) != "" })
}

// votes reports whether a member is connected and may vote.
func (m *Member) votes(n paxos.NodeID) bool { return m.present(n) && m.mayVote(n) && !m.suspended(n) }

// isQuorum reports whether the members that satisfy a condition are a quorum.
func (m *Member) isQuorum(is func(paxos.NodeID) bool) bool {
	n := 0
	for _, s := range m.cfg.Seats {
		if is(s.Node) {
			n++
		}
	}
	return m.cfg.Epoch > 0 && n >= m.cfg.Quorum()
}

// Up returns the connected members, including this node if it is one.
func (m *Member) Up() []paxos.NodeID { return m.AppendUp(make([]paxos.NodeID, 0, len(m.cfg.Seats))) }

// AppendUp appends the result of Up to up.
func (m *Member) AppendUp(up []paxos.NodeID) []paxos.NodeID {
	for _, s := range m.cfg.Seats {
		if m.present(s.Node) {
			up = append(up, s.Node)
		}
	}
	return up
}

// Nodes returns the member IDs of this node and of all connected nodes that have sent a Hello.
func (m *Member) Nodes() []paxos.NodeID {
	ns := append(make([]paxos.NodeID, 0, 1+len(m.names)), m.self)
	for _, name := range m.names {
		if p := m.peers[name]; p.connected && !p.id.IsZero() {
			ns = append(ns, p.id)
		}
	}
	return ns
}

// peer returns the state of a peer, and creates it if necessary.
func (m *Member) peer(name string) *peer {
	p := m.peers[name]
	if p == nil {
		p = &peer{}
		m.peers[name] = p
		i, _ := slices.BinarySearch(m.names, name)
		m.names = slices.Insert(m.names, i, name)
	}
	return p
}

// PeerUp records a new connection, and requests the peer's Hello.
func (m *Member) PeerUp(name string, out *paxos.Output) {
	p := m.peer(name)
	if !p.connected {
		p.connected, p.unanswered = true, 0
		m.failedRounds = 0 // the earlier rounds may have failed for lack of this peer
		// Its member ID is unknown until its Hello arrives.
		p.id = paxos.NodeID{}
		m.route(name, "")
	}
	p.exchange = exchange{} // a reconnection may have lost marks
	m.send(paxos.NodeID{Name: name}, m.greeting(true), out)
}

// PeerDown records that the connection to a peer is lost, and updates the routes.
func (m *Member) PeerDown(name string, out *paxos.Output) {
	if p := m.peers[name]; p != nil {
		p.connected, p.links = false, nil
		p.forecast, p.intactIn, p.awaitsCluster = nil, 0, false
		p.capabilities, p.exchange = capabilities{}, exchange{}
		m.onPeerChanged(p)
		m.prunePeers(name)
		m.reroute()
		m.broadcastLinks(out)
	}
}

// hello returns this node's Hello. reply requests one in return.
func (m *Member) hello(reply bool) paxos.Hello {
	h := paxos.Hello{Size: m.size, Incarnation: m.incarnation.Incarnation, Creation: m.creation, Config: *m.cfg, Done: m.done, Reply: reply}
	if m.cfg.Epoch == 0 {
		h.Refused = slices.Clone(m.unconnected.Refused)
	}
	return h
}

func (m *Member) send(to paxos.NodeID, b paxos.Body, out *paxos.Output) {
	out.Send(m.cfg, m.self, to, b)
}

// OnHello handles a Hello. It reports false if it ignored the Hello as one of an earlier
// incarnation.
func (m *Member) OnHello(from paxos.NodeID, h paxos.Hello, out *paxos.Output) bool {
	p := m.peer(from.Name) // only PeerUp marks it as connected
	if p.id.Name != "" && h.Incarnation < p.hello.Incarnation {
		return false
	}
	newIncarnation := p.id != from || p.hello.Incarnation != h.Incarnation
	if p.id == from && h.Config.Cluster == p.hello.Config.Cluster && h.Done < p.hello.Done && m.cfg.Has(from) {
		h.Done = p.hello.Done // a reordered Hello must not undo a completed merge
	}
	if newIncarnation {
		p.capabilities, p.exchange = capabilities{}, exchange{}
	}
	if p.hello.Incarnation == 0 {
		m.noteNewName(from.Name, h.Incarnation)
	} else if p.hello.Incarnation != h.Incarnation {
		p.leave = peerLeave{}
	}
	if pass := m.replication.pass; pass != nil && h.Config.Epoch == m.cfg.Epoch && !m.inSameEpoch(from) {
		pass.OnAdoptedBy(from, out)
	}
	p.id, p.hello, p.unanswered = from, h, 0
	m.adoptIfNewer(from, &h.Config, out)
	if f := m.former; f != nil && f.Cluster == h.Config.Cluster && f.Epoch > h.Config.Epoch {
		m.send(from, paxos.ConfigChosen{Config: f}, out)
	}
	if m.merge != nil {
		m.requestChunks(0, out) // the peer may have adopted this epoch now
	}
	older := h.Config.Cluster == m.cfg.Cluster && h.Config.Epoch < m.cfg.Epoch
	if h.Reply || newIncarnation || older {
		m.send(from, m.greeting(false), out)
		m.sendHoldings([]string{from.Name}, out)
		m.sendSpace(from.Name, m.ownOutlook(), out)
		if m.sentLinks != nil {
			m.SendLinks(from, out)
		}
	}
	m.requestMarks(p, out)
	return true
}

// Voters appends the names of the connected voting members to names.
func (m *Member) Voters(names []string) []string {
	for _, s := range m.cfg.Seats {
		if m.votes(s.Node) {
			names = append(names, s.Node.Name)
		}
	}
	return names
}
