// Package linkset tracks the process links between two nodes, following OTP's UNLINK_ID protocol.
// It does no I/O: its methods return what the caller must send.
//
// A pair is unlinked, linked, or locally unlinked and awaiting the peer's acknowledgement. In the
// last state, exit signals and link requests from the peer predate the unlink and are ignored.
package linkset

import "github.com/ergo-services/ergo/etf"

// Pair identifies a link between a local and a remote process.
type Pair struct{ Local, Remote etf.Pid }

type state struct {
	active bool
	unlink uint64 // the unlink ID that awaits acknowledgement, or 0
}

// Set is the set of links of one connection. It is not safe for concurrent use.
type Set struct {
	pairs  map[Pair]state
	lastID uint64
}

// Link records a link made by the local process. It returns true if the link is new and must be
// sent to the peer.
func (s *Set) Link(p Pair) (send bool) {
	if s.pairs == nil {
		s.pairs = make(map[Pair]state)
	}
	if s.pairs[p].active {
		return false
	}
	s.pairs[p] = state{active: true}
	return true
}

// Linked records the peer's link request. It returns whether the link is new.
func (s *Set) Linked(p Pair) bool {
	if st, known := s.pairs[p]; known && (st.active || st.unlink != 0) {
		return false
	}
	return s.Link(p)
}

// Unlink records an unlink by the local process. If the link existed, it returns the unlink ID to
// send.
func (s *Set) Unlink(p Pair) (id uint64, send bool) {
	if !s.pairs[p].active {
		return 0, false
	}
	s.lastID++
	s.pairs[p] = state{unlink: s.lastID}
	return s.lastID, true
}

// Acked records the peer's acknowledgement of an unlink.
func (s *Set) Acked(p Pair, id uint64) {
	if st, known := s.pairs[p]; known && !st.active && st.unlink == id {
		delete(s.pairs, p)
	}
}

// End removes a link after either process exits or the peer unlinks, and reports whether the link
// existed. The caller must acknowledge an unlink in either case.
func (s *Set) End(p Pair) bool {
	if !s.pairs[p].active {
		return false
	}
	delete(s.pairs, p)
	return true
}

// Active reports whether the two processes are linked.
func (s *Set) Active(p Pair) bool { return s.pairs[p].active }

// Drain empties the set and returns the links that were active.
func (s *Set) Drain() []Pair {
	var out []Pair
	for p, st := range s.pairs {
		if st.active {
			out = append(out, p)
		}
	}
	s.pairs = nil
	return out
}

// Len returns the number of pairs, including those that await an acknowledgement.
func (s *Set) Len() int { return len(s.pairs) }
