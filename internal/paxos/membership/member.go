package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// Member is one node's part in the chain of configurations: what it adopted, what it voted
// for, what it has merged, and which change it proposes next.
//
// Invariants:
//
//  1. A configuration is adopted only after it was chosen, and epochs only grow.
//  2. With one identity a member adopts only one cluster. The exception is a refounding
//     that it voted for, or that finds it without a seat.
//  3. It votes, on keys and on configurations, only while Voting.
type Member struct {
	self paxos.NodeID
	// incarnation is this start of the node, which it uses in ballots on configurations.
	incarnation paxos.NodeID
	creation    uint32
	size        int
	seed        uint64
	timing      paxos.Timing
	acceptor    *acceptor.Acceptor

	cfg *paxos.Config
	// former is the last configuration of the cluster that this node left. Nodes that were away
	// may know an older one, in which they have a seat.
	former *paxos.Config
	// seat is this node's in cfg.
	seat struct {
		of         *paxos.Config
		taken      bool
		mergeEpoch paxos.Epoch
	}
	// done is the highest epoch in this cluster for which it has completed its merge.
	done paxos.Epoch
	// next and founding are this node's acceptors of two instances: the one that
	// decides the successor of cfg, and the one that founds a cluster.
	next, bootstrap paxos.ConfigAcceptor
	// reserved is MemberState.Reserved.
	reserved uint64
	merge    *merge

	peers map[string]*peer
	// names are those of the peers, in order.
	names []string
	// foreign are the other clusters that were met and logged.
	foreign map[paxos.ClusterID]struct{}
	counter uint64
	round   *configRound
	// failedRounds counts the rounds for a wanted step that met a higher ballot or took too long.
	// lost says that the last one met a higher ballot, and that its pause is not drawn yet.
	// Until rest this node begins no new round.
	failedRounds int
	preempted    bool
	backoffUntil int64
	// wantedSince records when each wanted change was first wanted.
	wantedSince map[string]int64
	// recoveryBarred is the epoch in which a recovery found a vote that forbids it.
	recoveryBarred paxos.Epoch
	// lastHelloResend is when greetAgain last ran, greetings how often it has run.
	lastHelloResend int64
	helloResends    int
	// graceEnd is when this life begins to suspect nodes that it has not met; 0 before its
	// first Tick.
	graceEnd    int64
	resize      resize
	unconnected Unconnected
	// relays and toldLinks are for messages between nodes that are not connected: see relay.go.
	relays    *Relays
	sentLinks []paxos.NodeID
	// progress and check detect a rolled-back data directory: see progress.go and rollback.go.
	progress progress
	check    check
}

// peer is another node, by name: its current or last life.
type peer struct {
	id        paxos.NodeID
	connected bool
	hello     paxos.Hello
	// unanswered is how often it was asked for a Hello since its last one.
	unanswered int
	// links are the members that it says it is connected to. rerouted is when something last came from it, as
	// far as that matters for relays, or when messages to it began to go another way for want of an answer.
	links    []paxos.NodeID
	rerouted int64

	capabilities capabilities
	exchange     exchange
}

// NewMember starts a fresh node, without a configuration. seed determines the ids of the
// clusters that it founds, so it must be random.
func NewMember(self paxos.NodeID, creation uint32, size int, seed uint64, t paxos.Timing, keys *acceptor.Acceptor) *Member {
	t.ChunkBytes, t.Streams = cmp.Or(t.ChunkBytes, paxos.DefaultTiming.ChunkBytes), cmp.Or(t.Streams, paxos.DefaultTiming.Streams)
	t.StartupGrace, t.Reserve = cmp.Or(t.StartupGrace, paxos.DefaultTiming.StartupGrace), cmp.Or(t.Reserve, paxos.DefaultTiming.Reserve)
	return &Member{self: self, incarnation: self, creation: creation, size: size, seed: seed, timing: t, acceptor: keys,
		cfg: &paxos.Config{}, peers: make(map[string]*peer), foreign: make(map[paxos.ClusterID]struct{}),
		wantedSince: make(map[string]int64)}
}

// Config is the configuration that was adopted last; its Epoch is 0 before the first.
func (m *Member) Config() *paxos.Config { return m.cfg }

// Size is how many members the cluster is to have, also before there is one.
func (m *Member) Size() int {
	if m.cfg.Epoch > 0 {
		return m.cfg.Size
	}
	return m.size
}

// Voting reports whether this node has merged and has passed the check of its data directory.
func (m *Member) Voting() bool { return m.hasMerged() && m.check.standing == paxos.Current }

// hasMerged reports whether this node has a seat and does not have to merge.
func (m *Member) hasMerged() bool {
	if s := &m.seat; s.of != m.cfg { // each message asks
		s.of, s.taken, s.mergeEpoch = m.cfg, m.cfg.Has(m.self), m.cfg.MergeEpoch(m.self)
	}
	return m.seat.taken && m.seat.mergeEpoch <= m.done
}

// mayVote says whether n is a member that, as far as is known, does not have to merge.
// After a completed merge the answer holds for the whole epoch.
func (m *Member) mayVote(n paxos.NodeID) bool {
	if n == m.self {
		return m.hasMerged()
	}
	if !m.cfg.Has(n) {
		return false
	}
	mergeEpoch := m.cfg.MergeEpoch(n)
	p := m.peers[n.Name]
	known := p != nil && p.id == n && p.hello.Config.Cluster == m.cfg.Cluster
	return mergeEpoch == 0 || known && mergeEpoch <= p.hello.Done
}

// Connected says whether the life n is connected. This node itself counts as connected.
func (m *Member) Connected(n paxos.NodeID) bool {
	if n == m.self {
		return true
	}
	return m.ConnectedTo(n.Name) && m.peers[n.Name].id == n
}

// ConnectedTo says whether another node is connected.
func (m *Member) ConnectedTo(name string) bool {
	p := m.peers[name]
	return p != nil && p.connected
}

// present says whether a member is connected and belongs to this cluster. A node that got
// a seat here and went to another cluster never votes here.
func (m *Member) present(n paxos.NodeID) bool {
	return n == m.self || m.Connected(n) && m.compatibleCluster(m.peers[n.Name].hello.Config.Cluster)
}

// Quorum says whether enough members that vote are connected to this node itself. What is tied to it, and
// changes of the configuration, take that.
func (m *Member) Quorum() bool { return m.isQuorum(m.votes) }

// Serves says whether this node reaches enough members that vote, if necessary through relays.
func (m *Member) Serves() bool {
	return m.Quorum() || m.isQuorum(func(n paxos.NodeID) bool { return m.votes(n) || m.findRelay(n, "", nil) != "" })
}

// votes says whether a member is connected and may vote.
func (m *Member) votes(n paxos.NodeID) bool { return m.present(n) && m.mayVote(n) && !m.suspended(n) }

// isQuorum says whether a quorum of the members is of some kind.
func (m *Member) isQuorum(is func(paxos.NodeID) bool) bool {
	n := 0
	for _, s := range m.cfg.Seats {
		if is(s.Node) {
			n++
		}
	}
	return m.cfg.Epoch > 0 && n >= m.cfg.Quorum()
}

// Up lists the connected members, including this node if it has a seat.
func (m *Member) Up() []paxos.NodeID {
	var up []paxos.NodeID
	for _, s := range m.cfg.Seats {
		if m.present(s.Node) {
			up = append(up, s.Node)
		}
	}
	return up
}

// Nodes lists the identities of this node and of all connected nodes.
func (m *Member) Nodes() []paxos.NodeID {
	ns := append(make([]paxos.NodeID, 0, 1+len(m.names)), m.self)
	for _, name := range m.names {
		if p := m.peers[name]; p.connected && !p.id.IsZero() {
			ns = append(ns, p.id)
		}
	}
	return ns
}

// peer returns the record of a name, and makes one if there is none.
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

// PeerUp records that a node is connected, and greets it.
func (m *Member) PeerUp(name string, out *paxos.Output) {
	p := m.peer(name)
	if !p.connected {
		p.connected, p.unanswered = true, 0
		m.failedRounds = 0 // this node may have been what was missing
		// Which life runs there is not known before its Hello.
		p.id = paxos.NodeID{}
		m.route(name, "")
	}
	p.exchange = exchange{} // a reconnection may have lost marks
	m.send(paxos.NodeID{Name: name}, m.hello(true), out)
}

// PeerDown records that the connection is lost.
func (m *Member) PeerDown(name string, out *paxos.Output) {
	if p := m.peers[name]; p != nil {
		p.connected, p.links = false, nil
		p.capabilities, p.exchange = capabilities{}, exchange{}
		m.prunePeers(name)
		m.reroute()
		m.broadcastLinks(out)
	}
}

func (m *Member) hello(reply bool) paxos.Hello {
	cfg := *m.cfg
	if cfg.Epoch == 0 {
		cfg = m.refusalsAsConfig()
	}
	return paxos.Hello{Size: m.size, Incarnation: m.incarnation.Incarnation, Creation: m.creation, Config: cfg, Done: m.done, Reply: reply}
}

func (m *Member) send(to paxos.NodeID, b paxos.Body, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: to,
		Cluster: m.cfg.Cluster, Epoch: m.cfg.Epoch, Body: b})
}

// OnHello handles a Hello, and returns whether it is from the current life, as far as is
// known.
func (m *Member) OnHello(from paxos.NodeID, h paxos.Hello, out *paxos.Output) bool {
	p := m.peer(from.Name) // PeerUp reports its connection, if there is one
	if p.id.Name != "" && h.Incarnation < p.hello.Incarnation {
		return false
	}
	newIncarnation := p.id != from || p.hello.Incarnation != h.Incarnation
	if p.id == from && h.Config.Cluster == p.hello.Config.Cluster && h.Done < p.hello.Done {
		h.Done = p.hello.Done // a late Hello, older than the last one
	}
	if newIncarnation {
		p.capabilities, p.exchange = capabilities{}, exchange{}
	}
	p.id, p.hello, p.unanswered = from, h, 0
	m.adoptIfNewer(from, &h.Config, out)
	if f := m.former; f != nil && f.Cluster == h.Config.Cluster && f.Epoch > h.Config.Epoch {
		m.send(from, paxos.ConfigChosen{Config: f}, out)
	}
	if m.merge != nil {
		m.requestChunks(0, out) // it may know this epoch now
	}
	older := h.Config.Cluster == m.cfg.Cluster && h.Config.Epoch < m.cfg.Epoch
	if h.Reply || newIncarnation || older {
		m.send(from, m.hello(false), out)
		if m.sentLinks != nil {
			m.SendLinks(from, out)
		}
	}
	m.requestMarks(p, out)
	return true
}

// Voters adds the names of the connected members that vote to names.
func (m *Member) Voters(names []string) []string {
	for _, s := range m.cfg.Seats {
		if m.votes(s.Node) {
			names = append(names, s.Node.Name)
		}
	}
	return names
}
