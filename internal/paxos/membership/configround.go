package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// configRound is a round of an instance that decides a configuration.
type configRound struct {
	env      paxos.Envelope // the instance: Cluster and Epoch of its messages
	ballot   paxos.Ballot
	step     step
	began    int64
	voters   []paxos.NodeID
	promises paxos.Tally[paxos.ConfigPromise]
	accepts  paxos.Tally[struct{}]
	vote     paxos.ConfigVote
}

// Tick does what the member has to do now: greet, continue a merge, propose a step. Call
// it a few times a second (see Idle) with a time in milliseconds that only goes forward.
func (m *Member) Tick(now int64, out *paxos.Output) {
	m.checkStartupGrace(now)
	if m.merge != nil {
		m.requestChunks(now, out)
	}
	if now-m.lastHelloResend >= m.timing.HelloInterval {
		m.lastHelloResend = now
		m.resendHellos(out)
	}
	m.tickCheck(now, out)
	m.broadcastLinks(out)
	m.checkResize(out)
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
		m.failedRounds++ // it took too long: the next one gets more time
	}
	m.propose(now, s, out)
}

// Idle says that there is a quorum, and nothing to do for this node until a message comes
// or the network changes. Tick may then be called less often.
func (m *Member) Idle() bool {
	_, wants := m.want()
	return m.Quorum() && m.merge == nil && m.resize.target == 0 && !wants && !m.suspended(m.self)
}

// checkStartupGrace makes this life suspect the nodes that it has not met, once the time for
// meeting them is over.
func (m *Member) checkStartupGrace(now int64) {
	switch {
	case m.graceEnd == 0:
		m.graceEnd = now + m.timing.StartupGrace
	case now >= m.graceEnd:
		m.acceptor.EndStartupGrace()
	}
}

// rank spreads out the nodes that want the same step: the first proposes it at once, the
// others one after the other if it has not been done by then.
func (m *Member) rank(s step) int64 {
	if s.kind.resizes() {
		return 0 // only wanted on the node that was asked to resize
	}
	group := m.Up()
	switch s.kind {
	case stepBootstrap:
		group = s.others
	case stepRecover, stepRebootstrap:
		group = append(slices.Clone(s.kept), s.others...)
	}
	i := slices.Index(group, m.self)
	if i < 0 {
		return int64(len(group))
	}
	return int64(i)
}

// propose opens a round for a step.
func (m *Member) propose(now int64, s step, out *paxos.Output) {
	if s.kind.resizes() && len(m.Unmerged()) > 0 || s.startsEmpty() && m.blocksBootstrap(s.others) {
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
	r.promises.Start(r.voters, need)
	r.accepts.Start(r.voters, need)
	m.round = r
	q := paxos.ConfigPrepare{Ballot: r.ballot, Recovery: s.kind == stepRecover}
	if s.kind == stepRebootstrap {
		q.Former = m.cfg.Cluster
	}
	m.sendToVoters(r, q, out)
}

func (m *Member) sendToVoters(r *configRound, b paxos.Body, out *paxos.Output) {
	for _, n := range r.voters {
		e := r.env
		e.To, e.Body = n, b
		out.Messages = append(out.Messages, e)
	}
}

// roundOf finds the round that an answer belongs to.
func (m *Member) roundOf(env paxos.Envelope, b paxos.Ballot) *configRound {
	r := m.round
	if r == nil || r.ballot != b || r.env.Cluster != env.Cluster || r.env.Epoch != env.Epoch {
		return nil
	}
	return r
}

func (m *Member) onConfigPromise(now int64, env paxos.Envelope, p paxos.ConfigPromise, out *paxos.Output) {
	if p.Ballot.IsZero() {
		m.onLinks(env.From, p.Connected, out)
		return
	}
	r := m.roundOf(env, p.Ballot)
	if r == nil || r.vote.Config != nil {
		return
	}
	r.promises.Yes(env.From, p)
	if r.promises.Outcome() != paxos.Reached {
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

// choose returns the configuration to be voted on: the one that was voted for last, if a
// promise reports one [Paxos Made Simple, P2c], or else the wanted step, if a quorum
// still sees a reason for it. It returns nil if there is neither.
func (m *Member) choose(now int64, r *configRound, out *paxos.Output) *paxos.Config {
	var last paxos.ConfigVote
	disconnected := 0
	r.promises.Each(func(_ paxos.NodeID, p *paxos.ConfigPromise) {
		if p.Vote.Config != nil && last.Ballot.Less(p.Vote.Ballot) {
			last = p.Vote
		}
		if !slices.Contains(p.Connected, r.step.old) {
			disconnected++
		}
	})
	s := r.step
	leaves := s.kind == stepDisconnected || s.kind == stepShrink && !s.old.IsZero()
	switch {
	case last.Config != nil:
		return m.resumeAccepted(now, s, last, r)
	case s.kind == stepFinish, leaves && disconnected < m.cfg.Quorum(), s.kind.resizes() && m.resizeWouldIsolate(r, out):
		return nil
	}
	c := m.configAfter(now, s, r)
	return &c
}

// resumeAccepted is the configuration that was voted for before, if this round may complete it.
func (m *Member) resumeAccepted(now int64, s step, last paxos.ConfigVote, r *configRound) *paxos.Config {
	switch {
	case s.kind == stepRecover && !last.Recovery:
		m.recoveryBarred = m.cfg.Epoch
		return nil
	case s.kind == stepBootstrap && last.Config.Former != 0:
		if slices.ContainsFunc(last.Config.Reset.Sources, func(n paxos.NodeID) bool { return !m.hasRestarted(n) }) {
			return nil // that one needs the survivors' votes
		}
		c := paxos.NewConfig(m.clusterID(now), m.size, initialMembers(r))
		c.Former = last.Config.Former // of which nothing is left
		return &c
	case s.kind == stepRebootstrap && (last.Config.Former != m.cfg.Cluster || r.dropsSurvivorState(last.Config)):
		c := m.cfg.Refound(m.clusterID(now), s.kept, s.others)
		return &c
	}
	return last.Config
}

// dropsSurvivorState says whether c ends what a survivor holds that has not voted for it. To begin a
// cluster without its memory takes its vote, so c was not chosen.
func (r *configRound) dropsSurvivorState(c *paxos.Config) (yes bool) {
	r.promises.Each(func(n paxos.NodeID, p *paxos.ConfigPromise) {
		voted := p.Vote.Config != nil && p.Vote.Config.Cluster == c.Cluster
		yes = yes || slices.Contains(r.step.kept, n) && !slices.Contains(c.Reset.Sources, n) && !voted
	})
	return yes
}

// configAfter is the configuration after a step.
func (m *Member) configAfter(now int64, s step, r *configRound) paxos.Config {
	switch s.kind {
	case stepBootstrap:
		return paxos.NewConfig(m.clusterID(now), m.size, initialMembers(r))
	case stepAdd:
		return m.cfg.Add(s.new)
	case stepGrow:
		return m.cfg.Grow()
	case stepShrink:
		return m.cfg.Shrink(s.old)
	case stepRecover:
		return m.cfg.Recover(s.kept, s.others, m.recoverySources(s.kept))
	case stepRebootstrap:
		return m.cfg.Refound(m.clusterID(now), s.kept, s.others)
	}
	return m.cfg.Replace(s.old, s.new)
}

// initialMembers puts the nodes that promised first, because a seat for a node that does not
// answer is worth less.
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

// clusterID draws an id for a new cluster. now is the time of day.
func (m *Member) clusterID(now int64) paxos.ClusterID {
	return paxos.ClusterID(max(now, 0)/1000<<32) | paxos.ClusterID(uint32(paxos.Mix(m.seed+m.counter))) | 1
}

func (m *Member) onConfigNack(env paxos.Envelope, n paxos.ConfigNack) {
	if r := m.roundOf(env, n.Ballot); r != nil {
		m.counter = max(m.counter, n.Promised.Counter)
		m.round = nil // a Tick after a pause tries again
		m.failedRounds++
		m.preempted = true
		m.postpone()
	}
}

// inBackoff says whether this node pauses after a round that it has lost. The pauses are
// random and grow, so that one of many nodes that want a step succeeds.
func (m *Member) inBackoff(now int64) bool {
	if m.preempted {
		m.preempted = false
		m.backoffUntil = now + int64(paxos.Mix(m.seed+m.counter)%uint64(m.timing.Round<<min(max(m.failedRounds-1, 0), 3)))
	}
	return now < m.backoffUntil
}

// postpone lets the others go first for a while.
func (m *Member) postpone() {
	for k := range m.wantedSince {
		m.wantedSince[k] += m.timing.Round / 2
	}
}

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

// hasRestarted says whether a later life runs under the name of n.
func (m *Member) hasRestarted(n paxos.NodeID) bool {
	p := m.peers[n.Name]
	return m.self.Follows(n) || p != nil && p.id.Follows(n)
}
