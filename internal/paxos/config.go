package paxos

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// Quorum is how many of size seats decide: any two quorums share a seat.
func Quorum(size int) int { return size/2 + 1 }

// Config says who votes. Config e+1 is decided by one Paxos instance among the members of
// config e. A Config that was chosen is never changed, so its slices are shared and must
// not be written to.
type Config struct {
	Cluster ClusterID
	Epoch   Epoch
	// Size is N, the number of seats; some of them may be free.
	Size int
	// Seats are the taken ones, ordered by node identity.
	Seats []Seat
	// Former is the cluster whose survivors founded this one; 0 if there was none.
	Former ClusterID
	// Reset is the last change after which every member had to merge: a change of size,
	// or a recovery. Its Epoch is 0 if there was none.
	Reset Reset
}

// Seat is a member, and how it got its seat.
type Seat struct {
	Node NodeID
	// Since is the epoch in which Node took the seat.
	Since Epoch
	// Replaced says that the seat belonged to another node before, so Node merges before
	// it votes. A seat that was free, or that came with the founding, needs no merge.
	Replaced bool
}

// Reset requires every member of Config.Epoch == Reset.Epoch to merge before it votes:
// the state of Need of the Sources, including itself, each read after that source adopted
// the epoch. Votes from before the epoch count as copies from then on.
type Reset struct {
	Epoch   Epoch
	Sources []NodeID
	Need    int
}

// Seat returns the seat of n.
func (c *Config) Seat(n NodeID) (Seat, bool) {
	for _, s := range c.Seats {
		if s.Node == n {
			return s, true
		}
	}
	return Seat{}, false
}

// Has says whether n is a member.
func (c *Config) Has(n NodeID) bool {
	_, ok := c.Seat(n)
	return ok
}

// Quorum is how many members decide.
func (c *Config) Quorum() int { return Quorum(c.Size) }

// Members lists the identities that hold a seat.
func (c *Config) Members() []NodeID {
	m := make([]NodeID, len(c.Seats))
	for i, s := range c.Seats {
		m[i] = s.Node
	}
	return m
}

// MergeEpoch is the epoch of the change after which n has to merge before it votes: the one in
// which it took its seat, or a reset. It is 0 if n does not have to merge.
func (c *Config) MergeEpoch(n NodeID) Epoch {
	s, ok := c.Seat(n)
	switch {
	case !ok:
		return 0
	case s.Since > c.Reset.Epoch:
		if s.Replaced {
			return s.Since
		}
		return 0
	default:
		return c.Reset.Epoch
	}
}

// Clone copies c and its slices.
func (c *Config) Clone() Config {
	d := *c
	d.Seats = slices.Clone(c.Seats)
	d.Reset.Sources = slices.Clone(c.Reset.Sources)
	return d
}

// Coordinator is the node that settles disputes over key: the highest of the candidates by
// rendezvous hash [Thaler and Ravishankar, 1998]. So nodes that see the same candidates
// choose the same one. It is zero if there are none.
func Coordinator(key Key, candidates []NodeID) NodeID {
	var best NodeID
	var top uint64
	for _, n := range candidates {
		h := fnv.New64a()
		h.Write([]byte(key))
		h.Write([]byte{0})
		h.Write([]byte(n.Name))
		if w := Mix(h.Sum64()); best.IsZero() || w > top || w == top && n.Compare(best) < 0 {
			best, top = n, w
		}
	}
	return best
}

// The steps from one configuration to the next. Each returns a new Config of the next
// epoch and leaves c unchanged.

func (c *Config) next() Config {
	n := c.Clone()
	n.Epoch++
	return n
}

// Add gives a free seat to n, which starts with nothing and may vote at once.
func (c *Config) Add(n NodeID) Config {
	d := c.next()
	d.seat(Seat{Node: n, Since: d.Epoch})
	return d
}

// Replace gives the seat of old to n, which merges before it votes.
func (c *Config) Replace(old, n NodeID) Config {
	d := c.next()
	d.unseat(old)
	d.seat(Seat{Node: n, Since: d.Epoch, Replaced: true})
	return d
}

// Grow adds a free seat. Every member merges a quorum of the smaller size.
func (c *Config) Grow() Config {
	d := c.next()
	d.Size++
	d.Reset = Reset{Epoch: d.Epoch, Sources: c.Members(), Need: c.Quorum()}
	return d
}

// Shrink removes a seat: that of leaver, or a free one if leaver is zero.
func (c *Config) Shrink(leaver NodeID) Config {
	d := c.next()
	d.Size--
	d.unseat(leaver)
	d.Reset = Reset{Epoch: d.Epoch, Sources: c.Members(), Need: c.Quorum()}
	return d
}

// Recover gives the seats to the nodes that now run under their names. The kept members
// keep theirs, and every member merges need of them, which is enough to have everything
// that was chosen.
func (c *Config) Recover(kept, others []NodeID, need int) Config {
	d := c.next()
	d.Reset = Reset{Epoch: d.Epoch, Sources: slices.Clone(kept), Need: need}
	d.reseat(kept, others)
	return d
}

// Refound starts a new cluster with the state of the kept members.
func (c *Config) Refound(id ClusterID, kept, others []NodeID) Config {
	d := Config{Cluster: id, Epoch: 1, Size: c.Size, Former: c.Cluster, Seats: slices.Clone(c.Seats)}
	d.Reset = Reset{Epoch: 1, Sources: slices.Clone(kept), Need: len(kept)}
	d.reseat(kept, others)
	for i := range d.Seats {
		d.Seats[i].Since = 1 // epochs of the former cluster have no meaning here
	}
	return d
}

func (c *Config) reseat(kept, others []NodeID) {
	c.Seats = slices.DeleteFunc(c.Seats, func(s Seat) bool { return !slices.Contains(kept, s.Node) })
	for _, n := range others {
		c.seat(Seat{Node: n, Since: c.Epoch, Replaced: true})
	}
}

// NewConfig is the first configuration of a cluster, with seats for the first size of the nodes.
func NewConfig(id ClusterID, size int, nodes []NodeID) Config {
	c := Config{Cluster: id, Epoch: 1, Size: size}
	for _, n := range nodes[:min(size, len(nodes))] {
		c.seat(Seat{Node: n, Since: 1})
	}
	return c
}

func (c *Config) seat(s Seat) {
	c.Seats = append(c.Seats, s)
	slices.SortFunc(c.Seats, func(a, b Seat) int { return a.Node.Compare(b.Node) })
}

func (c *Config) unseat(n NodeID) {
	c.Seats = slices.DeleteFunc(c.Seats, func(s Seat) bool { return s.Node == n })
}

// DataLoss says what was lost when the survivors of another cluster founded this one; "" if they
// did not. A later change of the size leaves open who they were.
func (c *Config) DataLoss() string {
	const many = "more members lost their memory than the cluster tolerates: a new cluster "
	switch {
	case c.Former == 0:
		return ""
	case c.Reset.Epoch > 1:
		return many + "began, and entries that only they held are gone"
	case len(c.Reset.Sources) == 0:
		return "every member lost its memory: a new cluster began, and all entries are gone"
	}
	return many + fmt.Sprintf("goes on with what %s kept, and entries that only the others held are gone", strings.Join(Names(c.Reset.Sources), ", "))
}

// ConfigAcceptor is the acceptor of one Paxos instance on a configuration.
type ConfigAcceptor struct {
	Promised Ballot
	Vote     ConfigVote
}

// Prepare promises a ballot above the one promised.
func (x *ConfigAcceptor) Prepare(b Ballot) bool {
	if !x.Promised.Less(b) {
		return false
	}
	x.Promised = b
	return true
}

// Accept votes, unless a higher ballot was promised.
func (x *ConfigAcceptor) Accept(v ConfigVote) bool {
	if v.Ballot.Less(x.Promised) {
		return false
	}
	x.Promised, x.Vote = v.Ballot, v
	return true
}
