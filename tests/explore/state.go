package explore

import (
	"iter"
	"math/bits"
)

// Bounds of a packed state.
const (
	maxBallots = 6
	maxNodes   = 6
	maxEpochs  = 4
)

// state is the packed state of the whole system: numbers of interned states, and bits for the
// messages that exist. Messages are never removed: a lost message is one that is never delivered,
// and a duplicate is one that is delivered again.
type state struct {
	cols [maxNodes]column
	// props holds 10 bits for each ballot: the state of its proposer.
	props uint64
	// misc holds 3 bits for each ballot: the highest chosen ballot when its round began;
	// then the same for the reader; then bits that only the checks use.
	misc uint64
	// epochs holds 8 bits for each epoch: the number of the configuration that was chosen
	// for it, or 0; then 3 bits for each ballot: the epoch of its round.
	epochs uint64
}

// column is the state of one node. Without configuration changes, states that differ only in the
// order of their columns are symmetric.
type column struct {
	// proms holds 10 bits for each ballot: the promise that a proposer may still receive,
	// because it has not decided, or 0.
	proms uint64
	// rest holds the replica (24 bits), the ballots that it voted for (6), those at which its reply
	// to the collector allows a collect (12, see collectable), its reply to the reader (10), and
	// the fast puts of which it is the local acceptor (6).
	rest uint64
}

// The states of a proposer, besides the numbers of classes.
const (
	undecided  = 0
	ended      = 1
	firstClass = 1 // classes are numbered from 1
)

// bitsAt and setAt read and write some bits of a word.
func bitsAt(w uint64, at, n int) int { return int(w >> at & (1<<n - 1)) }

func setAt(w *uint64, at, n, to int) { *w = *w&^((1<<n-1)<<at) | uint64(to)<<at }

func (c *column) prom(b int) int     { return bitsAt(c.proms, 10*(b-1), 10) }
func (c *column) setProm(b, id int)  { setAt(&c.proms, 10*(b-1), 10, id) }
func (c *column) replica() int       { return bitsAt(c.rest, 0, 24) }
func (c *column) setReplica(id int)  { setAt(&c.rest, 0, 24, id) }
func (c *column) voted() int         { return bitsAt(c.rest, 24, 6) }
func (c *column) votedFor(b int) int { return c.voted() >> (b - 1) & 1 }
func (c *column) vote(b int)         { c.rest |= 1 << (23 + b) }
func (c *column) read() int          { return bitsAt(c.rest, 42, 10) }
func (c *column) setRead(id int)     { setAt(&c.rest, 42, 10, id) }

// collectable returns the bit set of ballots at which the node's reply in an epoch allows a
// collect. The bit ranges of the epochs overlap, because a run never has both more than three
// ballots and several epochs.
func (c *column) collectable(epoch int) int   { return bitsAt(c.rest, 27+3*epoch, 15-3*epoch) }
func (c *column) allow(epoch, ballots int)    { c.rest |= uint64(ballots) << (27 + 3*epoch) }
func (c *column) disallow(epoch, ballots int) { c.rest &^= uint64(ballots) << (27 + 3*epoch) }

// isLocal reports whether the node is the local acceptor of a fast put at ballot b.
func (c *column) isLocal(b int) bool { return bitsAt(c.rest, 51+b, 1) == 1 }
func (c *column) setLocal(b int)     { c.rest |= 1 << (51 + b) }

func (c *column) less(o *column) bool {
	if c.rest != o.rest {
		return c.rest < o.rest
	}
	return c.proms < o.proms
}

func (s *state) prop(b int) int     { return bitsAt(s.props, 10*(b-1), 10) }
func (s *state) setProp(b, id int)  { setAt(&s.props, 10*(b-1), 10, id) }
func (s *state) epoch(b int) int    { return bitsAt(s.epochs, 29+3*b, 3) }
func (s *state) setEpoch(b, to int) { setAt(&s.epochs, 29+3*b, 3, to) }

// config returns the number of an epoch's configuration.
func (s *state) config(epoch int) int { return bitsAt(s.epochs, 8*(epoch-1), 8) }
func (s *state) choose(epoch, id int) { setAt(&s.epochs, 8*(epoch-1), 8, id) }

// last returns the latest chosen epoch.
func (s *state) last() int { return (bits.Len(uint(s.epochs&(1<<32-1))) + 7) / 8 }

// began returns the highest ballot that was chosen when the round of b, or the reader's query,
// started.
func (s *state) began(b int) int     { return bitsAt(s.misc, 3*(b-1), 3) }
func (s *state) setBegan(b, top int) { setAt(&s.misc, 3*(b-1), 3, top) }

// reader is the pseudo-ballot under which began stores the start of the reader's query.
const reader = maxBallots + 1

// denied reports whether the entry of ballot b must never be chosen, because its put returned
// another value or was settled.
func (s *state) denied(b int) bool { return bitsAt(s.misc, 21+b, 1) == 1 }
func (s *state) deny(b int)        { s.misc |= 1 << (21 + b) }

// promised reports whether any promise may still reach the proposer of b.
func (s *state) promised(b int) bool {
	all := uint64(0)
	for i := range s.cols {
		all |= s.cols[i].proms
	}
	return bitsAt(all, 10*(b-1), 10) != 0
}

// sort sorts the first three columns.
func (s *state) sort() {
	c := &s.cols
	for _, i := range [...]int{0, 1, 0} {
		if c[i+1].less(&c[i]) {
			c[i], c[i+1] = c[i+1], c[i]
		}
	}
}

// subsets yields the subsets of the bit set of that have n elements.
func subsets(of, n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for set := of; set > 0; set = (set - 1) & of {
			if bits.OnesCount(uint(set)) == n && !yield(set) {
				return
			}
		}
	}
}
