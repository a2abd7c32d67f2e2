package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file records and exchanges marks. rollback.go decides what they mean for this member.
//
// A mark is sent only after its batch is durable, and a directory never loses a durable batch, so a
// healthy member is never reported as rolled back. A lost message or a lost file of marks can only
// hide a rollback. No put waits for a mark: it shares a frame with other messages or is delayed
// briefly, and a later mark replaces one that is still queued. Members exchange all their marks
// when they connect and in each new epoch. Spares keep none.

// maxMarks is how many incarnations of each member have a mark. With only one, a member that was
// rolled back and started to vote would replace the evidence against it.
const maxMarks = 4

// progress is the durable progress of this node, and of the members as far as this node knows.
type progress struct {
	// earlier are the earlier incarnations in the data directory, oldest first.
	earlier []paxos.Run
	// run is this incarnation.
	run   paxos.Run
	marks []paxos.Mark
	// version changes whenever marks does.
	version uint64
}

// exchange is the state of the exchange of marks with one peer. It holds for one connection,
// incarnation and epoch.
type exchange struct {
	// received is set once the peer's marks have arrived.
	received bool
	// rolledBack is set if the peer has reported that standing.
	rolledBack bool
	// intact is set if the peer is still Current after it has checked the marks that prove this
	// member's rollback.
	intact bool
}

// contains reports whether the data directory has the writes that an incarnation had made durable.
func (p *progress) contains(r paxos.Run) bool {
	if len(p.earlier) >= paxos.MaxRuns && r.Incarnation < p.earlier[0].Incarnation {
		return true // too old to be checked
	}
	covers := func(own paxos.Run) bool { return own.Incarnation == r.Incarnation && own.Commits >= r.Commits }
	return covers(p.run) || slices.ContainsFunc(p.earlier, covers)
}

// record adds a mark. It keeps the highest mark of each incarnation, for the latest incarnations of
// the member.
func (p *progress) record(mark paxos.Mark) {
	count, oldest := 0, 0
	for i, k := range p.marks {
		switch {
		case k.Member != mark.Member:
			continue
		case k.Incarnation == mark.Incarnation:
			if k.Commits < mark.Commits {
				p.marks[i] = mark
				p.version++
			}
			return
		case count == 0 || k.Incarnation < p.marks[oldest].Incarnation:
			oldest = i
		}
		count++
	}
	switch {
	case count < maxMarks:
		p.marks = append(p.marks, mark)
	case p.marks[oldest].Incarnation < mark.Incarnation:
		p.marks[oldest] = mark
	default:
		return
	}
	p.version++
}

// SavedMarks returns a copy of the marks, for Resume after a restart.
func (m *Member) SavedMarks() paxos.SavedMarks {
	return paxos.SavedMarks{Cluster: m.cfg.Cluster, Epoch: m.cfg.Epoch, Writer: m.progress.run, Marks: slices.Clone(m.progress.marks)}
}

// MarksVersion changes whenever the marks do.
func (m *Member) MarksVersion() uint64 { return m.progress.version }

// Committed counts a batch of writes that has become durable, and reports it to the other members.
// Call it before the replies that waited for the batch are sent, so that a member that counts a
// vote already has its mark.
func (m *Member) Committed(out *paxos.Output) {
	m.progress.run.Commits++
	m.reportProgress(out)
}

// reportProgress sends this member's mark to the others. A member that has not passed the check
// reports nothing, because after several restarts its marks would replace the evidence against it.
func (m *Member) reportProgress(out *paxos.Output) {
	if m.check.standing != paxos.Current || !m.cfg.Has(m.self) || m.progress.run.Commits == 0 {
		return
	}
	mark := paxos.Mark{Member: m.self, Incarnation: m.progress.run.Incarnation, Commits: m.progress.run.Commits}
	m.progress.record(mark)
	var body paxos.Body = paxos.Progress{Mark: mark}
	for _, s := range m.cfg.Seats {
		if p := m.peers[s.Node.Name]; m.exchangesMarks(p) {
			m.send(p.incarnation(), body, out)
		}
	}
}

// OnProgress records the mark of another member. It belongs to no epoch, and causes no write and no
// message.
func (m *Member) OnProgress(env *paxos.Envelope, p paxos.Progress) {
	if env.Cluster == m.cfg.Cluster && p.Mark.Member != m.self {
		m.recordMark(p.Mark)
	}
}

// recordMark records a mark if this node and the mark's subject are members.
func (m *Member) recordMark(mark paxos.Mark) {
	if m.cfg.Has(m.self) && m.cfg.Has(mark.Member) {
		m.progress.record(mark)
	}
}

// incarnation identifies the peer's current incarnation.
func (p *peer) incarnation() paxos.NodeID {
	return paxos.NodeID{Name: p.id.Name, Incarnation: p.hello.Incarnation}
}

// exchangesMarks reports whether this node and a peer are connected members, and the peer has
// CapMarks.
func (m *Member) exchangesMarks(p *peer) bool {
	return p != nil && slices.Contains(p.capabilities.names, paxos.CapMarks) && m.cfg.Has(m.self) && m.cfg.Has(p.id)
}

// sendMarks sends all marks to a peer, if it is a member that understands them.
func (m *Member) sendMarks(p *peer, reply bool, out *paxos.Output) {
	if m.exchangesMarks(p) {
		m.send(p.incarnation(), paxos.Marks{Marks: slices.Clone(m.progress.marks), Standing: m.check.standing,
			Informed: p.exchange.rolledBack, Reply: reply}, out)
	}
}

// requestMarks requests the marks of a peer, if this member still waits for them. Every member
// requests them, not only one that has restarted, so the marks also reach members that were down or
// had no seat when they were sent.
func (m *Member) requestMarks(p *peer, out *paxos.Output) {
	if p != nil && (!p.exchange.received || m.check.standing == paxos.RolledBack && !p.exchange.intact) {
		m.sendMarks(p, true, out)
	}
}

// requestAllMarks calls requestMarks for each member.
func (m *Member) requestAllMarks(out *paxos.Output) {
	for _, s := range m.cfg.Seats {
		m.requestMarks(m.peers[s.Node.Name], out)
	}
}

// OnMarks handles the marks of another member. Marks that were sent to an earlier incarnation of
// this node may lack what that incarnation wrote afterwards, so they do not count.
func (m *Member) OnMarks(env *paxos.Envelope, b paxos.Marks, out *paxos.Output) {
	if env.To != m.incarnation || !m.Admits(env, out) || !m.cfg.Has(m.self) || !m.cfg.Has(env.From) || !m.Connected(env.From) {
		return
	}
	for _, mark := range b.Marks {
		m.recordMark(mark)
	}
	p := m.peers[env.From.Name]
	p.exchange.received = true
	p.exchange.rolledBack = p.exchange.rolledBack || b.Standing == paxos.RolledBack
	p.exchange.intact = b.Informed && b.Standing == paxos.Current
	if i := slices.IndexFunc(b.Marks, m.lacks); i >= 0 {
		m.detectRollback(b.Marks[i], env.From.Name, out)
	}
	m.decideStanding(out)
	if b.Reply {
		m.sendMarks(p, false, out)
	}
}

// sameSeat reports whether the subject of a mark from an epoch still has the seat that it had then.
// A later seat starts without state, so a write that the member lost before it is no evidence
// against it.
func (m *Member) sameSeat(mark paxos.Mark, epoch paxos.Epoch) bool {
	seat, ok := m.cfg.Seat(mark.Member)
	return ok && seat.Since <= epoch
}

// adoptMarks drops the marks that do not belong to the configuration that was just adopted, and
// restarts the exchange. previous is the epoch before the adoption.
func (m *Member) adoptMarks(newCluster bool, previous paxos.Epoch) {
	dropAll := newCluster || !m.cfg.Has(m.self)
	m.progress.marks = slices.DeleteFunc(m.progress.marks, func(k paxos.Mark) bool { return dropAll || !m.sameSeat(k, previous) })
	m.progress.version++
	for _, p := range m.peers {
		p.exchange = exchange{}
	}
}
