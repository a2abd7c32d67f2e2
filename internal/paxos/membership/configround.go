package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// configRound is the proposer's state of one Paxos round on a configuration.
type configRound struct {
	env      paxos.Envelope // the Cluster and Epoch of its messages identify the instance
	ballot   paxos.Ballot
	step     step
	began    int64
	voters   []paxos.NodeID
	promises paxos.Tally[paxos.ConfigPromise]
	accepts  paxos.Tally[struct{}]
	vote     paxos.ConfigVote
}

// Tick resends Hellos and merge requests, advances a resize, and proposes the next configuration
// when that is due. Call it a few times per second, or less often while Idle. now is monotonic, in
// milliseconds.
func (m *Member) Tick(now int64, out *paxos.Output) {
	m.checkStartupGrace(now)
	if m.merge != nil {
		m.requestChunks(now, out)
	}
	if now-m.lastHelloResend >= m.timing.HelloInterval {
		m.lastHelloResend = now
		m.resendHellos(out)
		m.reportOlderCluster(out)
		m.repeatSpace(out)
		m.tickLag()
	}
	m.tickCheck(now, out)
	m.broadcastLinks(out)
	m.checkResize(out)
	m.tickVacancy(now, out)
	m.checkArrival(now)
	m.tickLeave(out)
	m.releaseRetained(out)
	s, ok := m.want()
	if !ok {
		clear(m.wantedSince)
		return
	}
	began, seen := m.wantedSince[s.name]
	if !seen {
		clear(m.wantedSince)
		m.failedRounds = 0
		m.wantedSince[s.name] = now
		began = now
	}
	if now-began < s.delay+m.rank(s)*m.timing.Round {
		return
	}
	if m.round != nil && now-m.round.began < m.timing.Round<<min(m.failedRounds, 4) || m.inBackoff(now) {
		return
	}
	if m.round != nil && m.failedRounds < 2 {
		m.failedRounds++ // the round timed out, so the next one gets more time
	}
	m.propose(now, s, out)
}

// Idle reports whether the member has a quorum and nothing to do until a message arrives or a
// connection changes.
func (m *Member) Idle() bool {
	_, wants := m.want()
	return m.Quorum() && m.merge == nil && m.resize.target == 0 && !wants && !m.suspended(m.self) &&
		m.Arrived() && m.departure != paxos.Leaving && len(m.obstructing()) == 0
}

// checkStartupGrace starts the startup grace period at the first Tick, and ends it when it has
// expired. The acceptor then also suspects nodes to which it has never been connected.
func (m *Member) checkStartupGrace(now int64) {
	switch {
	case m.graceEnd == 0:
		m.graceEnd = now + m.timing.StartupGrace
	case now >= m.graceEnd:
		m.acceptor.Ties.EndStartupGrace()
	}
}

// rank returns this node's position among the nodes that want the same step. Each position adds
// Timing.Round to the delay, so that they propose one after the other.
func (m *Member) rank(s step) int64 {
	if s.kind.resizes() {
		return 0 // only the node that received the request wants this step
	}
	group := m.Up()
	switch s.kind {
	case stepBootstrap:
		group = s.others
	case stepRecover, stepRebootstrap:
		group = append(slices.Clone(s.kept), s.others...)
	}
	if s.proposers != nil {
		group = s.proposers
	}
	i := slices.Index(group, m.self)
	if i < 0 {
		return int64(len(group))
	}
	return int64(i)
}

// propose starts phase 1 for a step, unless unmerged members block a resize or peers block a
// bootstrap.
func (m *Member) propose(now int64, s step, out *paxos.Output) {
	if s.kind.resizes() && len(m.Unmerged()) > 0 || s.startsEmpty() && m.blocksBootstrap(s.others, s.kind == stepBootstrap) {
		return
	}
	m.counter = max(m.counter, m.next.Promised.Counter, m.bootstrap.Promised.Counter) + 1
	r := &configRound{ballot: paxos.Ballot{Counter: m.counter, Proposer: m.incarnation}, step: s, began: now,
		env: paxos.Envelope{From: m.self, Cluster: m.cfg.Cluster, Epoch: m.cfg.Epoch}}
	need := m.cfg.Quorum()
	switch s.kind {
	case stepBootstrap:
		r.voters, need = s.others, max(paxos.Quorum(m.size), paxos.Quorum(len(s.others)))
	case stepRecover:
		r.voters, need = s.kept, len(s.kept)
	case stepRebootstrap:
		r.voters = append(slices.Clone(s.kept), s.others...)
		need = len(r.voters)
		r.env.Cluster, r.env.Epoch = 0, 0
	default:
		r.voters = m.cfg.Members()
	}
	r.accepts.Start(r.voters, need)
	if s.kind == stepHandover {
		need = len(r.voters) // this member discards its state, so all others must show that they still have theirs
	}
	r.promises.Start(r.voters, need)
	m.round = r
	q := paxos.ConfigPrepare{Ballot: r.ballot, Recovery: s.kind == stepRecover}
	if s.kind == stepRebootstrap {
		q.Former = m.cfg.Cluster
	}
	m.sendToVoters(r, q, out)
}

// sendToVoters sends a message to all acceptors of a round.
func (m *Member) sendToVoters(r *configRound, b paxos.Body, out *paxos.Output) {
	for _, n := range r.voters {
		e := r.env
		e.To, e.Body = n, b
		out.Messages = append(out.Messages, e)
	}
}

// roundOf returns the running round if a reply belongs to it, or nil.
func (m *Member) roundOf(env paxos.Envelope, b paxos.Ballot) *configRound {
	r := m.round
	if r == nil || r.ballot != b || r.env.Cluster != env.Cluster || r.env.Epoch != env.Epoch {
		return nil
	}
	return r
}

// onConfigPromise counts a promise, and starts phase 2 once enough acceptors have promised.
func (m *Member) onConfigPromise(now int64, env paxos.Envelope, p paxos.ConfigPromise, out *paxos.Output) {
	r := m.roundOf(env, p.Ballot)
	if r == nil || r.vote.Config != nil {
		return
	}
	r.promises.Yes(env.From, p)
	if r.promises.Outcome() != paxos.Reached || m.awaitsConnections(r) {
		return
	}
	c := m.choose(now, r, out)
	if c == nil {
		m.round = nil
		return
	}
	r.vote = paxos.ConfigVote{Ballot: r.ballot, Config: c, Recovery: r.step.kind == stepRecover}
	m.recordProposedSize(c)
	m.sendToVoters(r, paxos.ConfigAccept{Vote: r.vote}, out)
}

// choose returns the configuration for phase 2: the highest-ballot vote among the promises [Paxos
// Made Simple, P2c], or else the result of the wanted step, if the connections that the promises
// report still justify it. It returns nil if there is neither.
func (m *Member) choose(now int64, r *configRound, out *paxos.Output) *paxos.Config {
	s, last := r.step, r.lastVote()
	disconnected := r.promises.Count() - r.connectedTo(s.old)
	leaves := s.kind == stepDisconnected || s.kind == stepShrink && !s.old.IsZero()
	switch {
	case last.Config != nil && !m.mayComplete(s, last.Config, out):
		return nil
	case last.Config != nil:
		return m.resumeAccepted(now, s, last, r)
	case s.kind == stepFinish, leaves && disconnected < m.cfg.Quorum(), s.kind.resizes() && m.resizeWouldIsolate(r, out):
		return nil
	case s.kind == stepGrowFromOne:
		return m.chooseNewMembers(r, out)
	}
	c := m.configAfter(now, s, r)
	return &c
}

// connectedTo returns the number of promises that report a connection to a node.
func (r *configRound) connectedTo(n paxos.NodeID) (count int) {
	r.promises.Each(func(_ paxos.NodeID, p *paxos.ConfigPromise) {
		if slices.Contains(p.Connected, n) {
			count++
		}
	})
	return count
}

// lastVote returns the highest-ballot vote among the promises, or the zero value.
func (r *configRound) lastVote() (last paxos.ConfigVote) {
	r.promises.Each(func(_ paxos.NodeID, p *paxos.ConfigPromise) {
		if p.Vote.Config != nil && last.Ballot.Less(p.Vote.Ballot) {
			last = p.Vote
		}
	})
	return last
}

// mayComplete reports whether a step may complete next, a configuration that was accepted earlier.
// A recovery may not if next removes a survivor, whose entries may have no other copy. The
// survivors then re-bootstrap. The vacating or filling of a seat may not if the voters would be no
// quorum of next, because the cluster still serves requests without that step.
func (m *Member) mayComplete(s step, next *paxos.Config, out *paxos.Output) bool {
	switch {
	case next.Cluster != m.cfg.Cluster:
		return true
	case s.kind == stepRecover:
		m.isRecoveryBarred = slices.ContainsFunc(s.kept, func(n paxos.NodeID) bool { return !next.Has(n) })
		return !m.isRecoveryBarred
	case (s.kind == stepVacate || s.kind == stepRefill) && !m.hasQuorumIn(next):
		return false
	}
	return m.mayCompleteVacancy(next, out)
}

// hasQuorumIn reports whether the connected voters of this epoch are a quorum of another
// configuration.
func (m *Member) hasQuorumIn(c *paxos.Config) bool {
	return len(slices.DeleteFunc(c.Members(), func(n paxos.NodeID) bool { return !m.votes(n) })) >= c.Quorum()
}

// resumeAccepted returns the configuration to propose when a promise reports the earlier vote last.
// That is usually the same configuration. It is a new cluster if the earlier one cannot have been
// chosen or has lost all its survivors, and nil if this round must not complete it.
func (m *Member) resumeAccepted(now int64, s step, last paxos.ConfigVote, r *configRound) *paxos.Config {
	switch {
	case s.kind == stepBootstrap && last.Config.Former != 0:
		if slices.ContainsFunc(last.Config.Reset.Sources, func(n paxos.NodeID) bool { return !m.hasRestarted(n) }) {
			return nil // completing it needs the votes of the survivors
		}
		c := paxos.NewConfig(m.clusterID(now), m.size, m.founders(initialMembers(r)))
		c.Former = last.Config.Former // none of its state is left
		return &c
	case s.kind == stepRebootstrap && (last.Config.Former != m.cfg.Cluster || r.dropsSurvivorState(last.Config)):
		c := m.cfg.Rebootstrap(m.clusterID(now), s.kept, s.others)
		return &c
	}
	return last.Config
}

// dropsSurvivorState reports whether c would discard the state of a survivor that has not voted for
// it. Such a configuration needs that survivor's vote, so c was not chosen.
func (r *configRound) dropsSurvivorState(c *paxos.Config) (yes bool) {
	r.promises.Each(func(n paxos.NodeID, p *paxos.ConfigPromise) {
		voted := p.Vote.Config != nil && p.Vote.Config.Cluster == c.Cluster
		yes = yes || slices.Contains(r.step.kept, n) && !slices.Contains(c.Reset.Sources, n) && !voted
	})
	return yes
}

// configAfter returns the configuration that results from a step.
func (m *Member) configAfter(now int64, s step, r *configRound) paxos.Config {
	switch s.kind {
	case stepBootstrap:
		return paxos.NewConfig(m.clusterID(now), m.size, m.founders(initialMembers(r)))
	case stepAdd:
		if m.roleOf(s.new) == paxos.Standby { // a merge lets it keep its copy
			return m.cfg.Replace(paxos.NodeID{}, s.new)
		}
		return m.cfg.Add(s.new)
	case stepVacate:
		return m.cfg.Vacate(s.old)
	case stepGrow:
		return m.onlineIfSupported(m.cfg.Grow())
	case stepShrink:
		return m.onlineIfSupported(m.cfg.Shrink(s.old))
	case stepRecover:
		return m.cfg.Recover(s.kept, s.others, m.recoverySources(s.kept))
	case stepRebootstrap:
		return m.cfg.Rebootstrap(m.clusterID(now), s.kept, s.others)
	}
	return m.cfg.Replace(s.old, s.new)
}

// initialMembers returns the voters of a bootstrap in the order in which they get seats. Those that
// promised come first, because the others may be unreachable.
func initialMembers(r *configRound) []paxos.NodeID {
	var ns []paxos.NodeID
	r.promises.Each(func(n paxos.NodeID, _ *paxos.ConfigPromise) { ns = append(ns, n) })
	for _, n := range r.voters {
		if !slices.Contains(ns, n) {
			ns = append(ns, n)
		}
	}
	return ns
}

// clusterID generates the ID of a new cluster from the wall clock now and a random number.
func (m *Member) clusterID(now int64) paxos.ClusterID {
	return paxos.ClusterID(max(now, 0)/1000<<32) | paxos.ClusterID(uint32(paxos.Mix(m.seed+m.counter))) | 1
}

// onConfigNack abandons a round that a higher ballot has preempted.
func (m *Member) onConfigNack(env paxos.Envelope, n paxos.ConfigNack) {
	if r := m.roundOf(env, n.Ballot); r != nil {
		m.counter = max(m.counter, n.Promised.Counter)
		m.round = nil // Tick retries after a backoff
		m.failedRounds++
		m.preempted = true
		m.postpone()
	}
}

// inBackoff reports whether this node is backing off after a preempted round. The backoff is random
// and exponential, so that one of several competing proposers succeeds.
func (m *Member) inBackoff(now int64) bool {
	if m.preempted {
		m.preempted = false
		m.backoffUntil = now + int64(paxos.Mix(m.seed+m.counter)%uint64(m.timing.Round<<min(max(m.failedRounds-1, 0), 3)))
	}
	return now < m.backoffUntil
}

// postpone delays the wanted step by half of Timing.Round, to yield to other proposers.
func (m *Member) postpone() {
	for k := range m.wantedSince {
		m.wantedSince[k] += m.timing.Round / 2
	}
}

// onConfigAccepted counts a vote. Once the configuration is chosen, it adopts it and announces it
// to the voters and the new members.
func (m *Member) onConfigAccepted(env paxos.Envelope, a paxos.ConfigAccepted, out *paxos.Output) {
	r := m.roundOf(env, a.Ballot)
	if r == nil || r.vote.Config == nil {
		return
	}
	r.accepts.Yes(env.From, struct{}{})
	if r.accepts.Outcome() != paxos.Reached {
		return
	}
	c, to := r.vote.Config, r.voters
	m.round = nil
	m.adoptIfNewer(m.self, c, out)
	for _, n := range append(slices.Clone(to), c.Members()...) {
		m.send(n, paxos.ConfigChosen{Config: c}, out)
	}
}

// hasRestarted reports whether a later member ID is known for the name of n.
func (m *Member) hasRestarted(n paxos.NodeID) bool {
	p := m.peers[n.Name]
	return m.self.Follows(n) || p != nil && p.id.Follows(n)
}
