package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// merge is a running state transfer. A new epoch restarts it. A pass usually completes it: see
// replication.go. This file has the full merge, for sources that lack paxos.CapRepair.
type merge struct {
	// need is the number of other members whose state must be read completely.
	need    int
	sources []*source
	// voters is set if only voting members qualify as sources.
	voters bool
	// sightings counts the provisional votes that the sources have reported.
	sightings acceptor.Sightings
}

// source is a member whose state is read in several parallel streams, so that chunks are in flight
// while one is being merged. Its positions survive a disconnection, because any chunk that was read
// in this epoch stays valid.
type source struct {
	node    paxos.NodeID
	streams []stream
	// tries counts the retries since its last reply.
	tries int
}

// stream reads a range of hash slots chunk by chunk, from next to before the slot until.
type stream struct {
	next  paxos.Place
	until int
	// requested is set once the chunk at next has been requested. since is the time of the first
	// Tick after that, or 0.
	requested bool
	since     int64
}

// startMerge starts the merge that this node needs in the adopted epoch, if any.
//
// After an online resize it merges enough of the former members to intersect their quorums.
//
// In the epoch of another reset it merges Need of the Sources, counting itself. They need not be
// voters, because their state is from before the reset. After replacing a member, or if a later
// epoch has superseded the reset, it merges |members| - Q + 1 other members that have merged. In
// all cases the sources intersect every quorum.
func (m *Member) startMerge(out *paxos.Output) {
	mergeEpoch := m.cfg.MergeEpoch(m.self)
	if mergeEpoch <= m.done || m.HasLostState() {
		return
	}
	g := &merge{sightings: acceptor.Sightings{}}
	sources := m.cfg.Reset.Sources
	switch {
	case m.cfg.KeepsVote(m.self):
		sources = slices.DeleteFunc(m.cfg.Members(), func(n paxos.NodeID) bool { return !m.cfg.IsResetSource(n) })
		g.need = m.cfg.Reset.MinIntersecting() - 1
	case mergeEpoch == m.cfg.Epoch && mergeEpoch == m.cfg.Reset.Epoch:
		g.need = m.cfg.Reset.Need
		if slices.Contains(sources, m.self) {
			g.need--
		}
	default:
		sources = m.cfg.Members()
		g.need = len(m.cfg.Seats) - m.cfg.Quorum() + 1
		g.voters = true
	}
	for _, n := range sources {
		if n != m.self {
			g.sources = append(g.sources, newSource(n, m.timing.Streams))
		}
	}
	m.merge = g
	if !m.endMerge(out) {
		m.requestChunks(0, out)
	}
}

// newSource divides the hash slots evenly among the streams of a source.
func newSource(n paxos.NodeID, streams int) *source {
	s := &source{node: n, streams: make([]stream, streams)}
	for i := range s.streams {
		s.streams[i] = stream{next: paxos.Place{Slot: i * paxos.Slots / streams}, until: (i + 1) * paxos.Slots / streams}
	}
	return s
}

func (l *stream) done() bool { return l.next.Slot == l.until }

// done reports whether all streams of the source are complete.
func (s *source) done() bool {
	return !slices.ContainsFunc(s.streams, func(l stream) bool { return !l.done() })
}

// progress returns the number of hash slots that have been read from the source.
func (s *source) progress() int {
	n := paxos.Slots
	for _, l := range s.streams {
		n -= l.until - l.next.Slot
	}
	return n
}

// activeSources selects as many sources as are still needed. Only connected members that have
// adopted this epoch would reply. It prefers the fewest retries and then the most progress, so a
// source that disconnects or stops responding is replaced.
func (m *Member) activeSources() []*source {
	g, left := m.merge, m.merge.need
	var open []*source
	for _, s := range g.sources {
		switch {
		case s.done():
			left--
		case m.Connected(s.node) && m.inSameEpoch(s.node) && (!g.voters || m.isMerged(s.node)):
			open = append(open, s)
		}
	}
	slices.SortStableFunc(open, func(a, b *source) int {
		return cmp.Or(cmp.Compare(a.tries, b.tries), cmp.Compare(b.progress(), a.progress()))
	})
	return open[:min(left, len(open))]
}

// inSameEpoch reports whether a peer's last Hello had this node's cluster and epoch.
func (m *Member) inSameEpoch(n paxos.NodeID) bool {
	c := &m.peers[n.Name].hello.Config
	return c.Cluster == m.cfg.Cluster && c.Epoch == m.cfg.Epoch
}

// mergesFully reports whether the merge has to read the whole state of its sources.
func (m *Member) mergesFully() bool { return m.replication.pass == nil && !m.repairs() }

// requestChunks requests the next chunk of each idle stream, and repeats requests that have timed
// out. The timeout grows exponentially, because the connection may be slow. now is 0 outside Tick.
func (m *Member) requestChunks(now int64, out *paxos.Output) {
	if !m.mergesFully() {
		return
	}
	if m.inherited { // a full merge would keep the keys that were deleted
		m.inherited = false
		m.acceptor.Wipe(out)
		m.persist(out)
	}
	for _, s := range m.activeSources() {
		timeout, again := m.timing.Round<<min(s.tries, 3), false
		for i := range s.streams {
			switch l := &s.streams[i]; {
			case l.done():
			case !l.requested:
				m.requestChunk(s, l, out)
			case l.since == 0:
				l.since = now
			case now-l.since >= timeout:
				again = true
				m.requestChunk(s, l, out)
			}
		}
		if again {
			s.tries++
		}
	}
}

func (m *Member) requestChunk(s *source, l *stream, out *paxos.Output) {
	l.requested, l.since = true, 0
	m.send(s.node, paxos.MergeRequest{From: l.next, Until: l.until}, out)
}

// onMergeRequest replies with one chunk of the state. The chunk is read atomically, after this node
// has adopted the epoch. Its size is limited so that other requests are not delayed.
func (m *Member) onMergeRequest(from paxos.NodeID, q paxos.MergeRequest, out *paxos.Output) {
	if !m.cfg.Has(m.self) || m.suspended(m.self) || q.From.Slot < 0 || q.From.Slot >= q.Until || q.Until > paxos.Slots {
		return
	}
	states, next := m.acceptor.Chunk(q.From, q.Until, m.timing.ChunkBytes)
	m.send(from, paxos.MergeState{From: q.From, Next: next, Voting: m.HasMerged(), States: states}, out)
}

// onMergeState merges a chunk from a source, and requests the next one.
func (m *Member) onMergeState(from paxos.NodeID, p paxos.MergeState, out *paxos.Output) {
	g := m.merge
	if g == nil || m.inherited || !m.mergesFully() {
		return
	}
	s, l := g.streamOf(from, p)
	if l == nil {
		return // a stale or duplicated chunk
	}
	if g.voters && !p.Voting {
		return // its state may be incomplete; the request is repeated later
	}
	if !m.requireOwnValues(p.States) {
		return // the node reads them, and repeats the chunk
	}
	for _, st := range p.States {
		m.acceptor.Merge(m.cfg.Epoch, st, out)
		m.acceptor.MergeProvisional(m.cfg.Epoch, st, g.sightings, out)
		m.replication.totals.Entries += uint64(len(st.Records))
		m.replication.totals.Bytes += uint64(st.Weight())
	}
	s.tries = 0
	l.next = p.Next
	if !l.done() {
		m.requestChunk(s, l, out)
		return
	}
	m.endMerge(out)
}

// requireOwnValues reports whether the acceptor may store the lost entries of a chunk.
func (m *Member) requireOwnValues(states []paxos.SlotState) bool {
	hasAll := true
	for _, st := range states {
		for i := range st.Records {
			if r := &st.Records[i]; !m.acceptor.RequireOwnValue(r.Key, r.Held.Entry) {
				hasAll = false
			}
		}
	}
	return hasAll
}

// streamOf returns the stream that waits for the chunk p, and its source, or nil.
func (g *merge) streamOf(from paxos.NodeID, p paxos.MergeState) (*source, *stream) {
	for _, s := range g.sources {
		for i := range s.streams {
			l := &s.streams[i]
			if s.node == from && !l.done() && l.next == p.From &&
				p.From.Compare(p.Next) < 0 && p.Next.Compare(paxos.Place{Slot: l.until}) <= 0 {
				return s, l
			}
		}
	}
	return nil, nil
}

// endMerge completes the merge if enough sources have been read, and reports whether it did.
func (m *Member) endMerge(out *paxos.Output) bool {
	read := 0
	for _, s := range m.merge.sources {
		if s.done() {
			read++
		}
	}
	if read < m.merge.need {
		return false
	}
	m.completeMerge(out)
	return true
}

// completeMerge records and announces that this member has merged.
func (m *Member) completeMerge(out *paxos.Output) {
	m.done, m.inherited, m.replication.hasData = m.cfg.MergeEpoch(m.self), false, true
	m.reserved = max(m.reserved, m.acceptor.Reservation())
	m.Meter().RenewUpkeepRoom()
	m.merge = nil
	m.persist(out)
	m.sendHello(m.names, out)
}
