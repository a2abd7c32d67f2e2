package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// merge is the state that a member has to merge from others before it votes. A new epoch
// starts it again.
type merge struct {
	// need is how many sources must be read completely, besides this node itself.
	need    int
	sources []*source
	// voters says that a source must itself be allowed to vote.
	voters bool
}

// source is a member whose state is read, in several lanes at once, so that the next
// pieces are on their way while one is being merged. It keeps its places while it is
// disconnected, because everything that was read belongs to this epoch, whenever it was
// read.
type source struct {
	node    paxos.NodeID
	streams []stream
	// tries counts the repeated requests since its last answer.
	tries int
}

// stream is a range of slots, read piece by piece.
type stream struct {
	next  paxos.Place
	until int
	// requested says that the piece at next was requested; since is when, or 0 until the next
	// Tick.
	requested bool
	since     int64
}

// startMerge begins the merge that this node needs in the epoch that it has just adopted.
//
// In the epoch of a reset it merges Need of the Sources, including itself, whether they may
// vote or not, because their state is from before the reset. Otherwise, for a seat that it
// took over (or for a reset that the next epoch has overtaken), it merges
// |members| - Q + 1 others that may themselves vote, by the numbers of the current
// configuration. Then every quorum shares a member with the merged ones.
func (m *Member) startMerge(out *paxos.Output) {
	mergeEpoch := m.cfg.MergeEpoch(m.self)
	if mergeEpoch <= m.done {
		return
	}
	g := &merge{}
	sources := m.cfg.Reset.Sources
	if mergeEpoch == m.cfg.Epoch && mergeEpoch == m.cfg.Reset.Epoch {
		g.need = m.cfg.Reset.Need
		if slices.Contains(sources, m.self) {
			g.need--
		}
	} else {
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

func newSource(n paxos.NodeID, streams int) *source {
	s := &source{node: n, streams: make([]stream, streams)}
	for i := range s.streams {
		s.streams[i] = stream{next: paxos.Place{Slot: i * paxos.Slots / streams}, until: (i + 1) * paxos.Slots / streams}
	}
	return s
}

func (l *stream) done() bool { return l.next.Slot == l.until }

// done says whether the source was read completely, in every lane.
func (s *source) done() bool {
	return !slices.ContainsFunc(s.streams, func(l stream) bool { return !l.done() })
}

// progress is how many slots of the source have been read.
func (s *source) progress() int {
	n := paxos.Slots
	for _, l := range s.streams {
		n -= l.until - l.next.Slot
	}
	return n
}

// activeSources chooses as many sources as are still needed, from those that are connected and know
// this epoch: the others would not answer. It prefers those of which most has been read. If
// one goes away or falls silent, another takes its place.
func (m *Member) activeSources() []*source {
	g, left := m.merge, m.merge.need
	var open []*source
	for _, s := range g.sources {
		switch {
		case s.done():
			left--
		case m.Connected(s.node) && m.inSameEpoch(s.node) && (!g.voters || m.mayVote(s.node)):
			open = append(open, s)
		}
	}
	slices.SortStableFunc(open, func(a, b *source) int {
		return cmp.Or(cmp.Compare(a.tries, b.tries), cmp.Compare(b.progress(), a.progress()))
	})
	return open[:min(left, len(open))]
}

// inSameEpoch says whether a node has adopted this configuration, as far as is known.
func (m *Member) inSameEpoch(n paxos.NodeID) bool {
	c := &m.peers[n.Name].hello.Config
	return c.Cluster == m.cfg.Cluster && c.Epoch == m.cfg.Epoch
}

// requestChunks asks sources for the next pieces, and again for those that did not come in
// time, because requests and answers may be lost. The longer a source is silent, the
// longer the pause, because its connection may be slow.
func (m *Member) requestChunks(now int64, out *paxos.Output) {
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

// onMergeRequest answers with a piece of the state. The piece is read at one moment, after
// this node adopted the epoch. Its length is limited, so that this node is soon ready for
// other requests.
func (m *Member) onMergeRequest(from paxos.NodeID, q paxos.MergeRequest, out *paxos.Output) {
	if !m.cfg.Has(m.self) || m.suspended(m.self) || q.From.Slot < 0 || q.From.Slot >= q.Until || q.Until > paxos.Slots {
		return
	}
	states, next := m.acceptor.Chunk(q.From, q.Until, m.timing.ChunkBytes)
	m.send(from, paxos.MergeState{From: q.From, Next: next, Voting: m.Voting(), States: states}, out)
}

// onMergeState merges the next piece of a source.
func (m *Member) onMergeState(from paxos.NodeID, p paxos.MergeState, out *paxos.Output) {
	g := m.merge
	if g == nil {
		return
	}
	s, l := g.streamOf(from, p)
	if l == nil {
		return // not the piece that was asked for, or a duplicate
	}
	if g.voters && !p.Voting {
		return // its state may be incomplete: ask again later
	}
	for _, st := range p.States {
		m.acceptor.Merge(m.cfg.Epoch, st, out)
	}
	s.tries = 0
	if l.next = p.Next; !l.done() {
		m.requestChunk(s, l, out)
		return
	}
	m.endMerge(out)
}

// streamOf finds the lane whose next piece is p, or nil.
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

// endMerge ends the merge once enough sources have been read.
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
	m.done = m.cfg.MergeEpoch(m.self)
	m.reserved = max(m.reserved, m.acceptor.Reservation())
	m.merge = nil
	m.persist(out)
	m.sendHello(m.names, out)
	return true
}
