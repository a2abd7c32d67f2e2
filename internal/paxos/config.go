package paxos

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// Quorum returns the majority of size seats. Any two quorums intersect.
func Quorum(size int) int { return size/2 + 1 }

// Config lists the members of a cluster in one epoch. The members of epoch e decide epoch e+1 in
// one Paxos instance. A chosen Config is immutable, and its slices are shared.
type Config struct {
	Cluster ClusterID
	Epoch   Epoch
	// Size is the number of seats, including vacant ones.
	Size int
	// Seats are the filled seats, ordered by member ID.
	Seats []Seat
	// Former is the cluster whose survivors bootstrapped this one; 0 if there was none.
	Former ClusterID
	// Reset is the last change after which every member had to merge: a resize or a recovery. Its
	// Epoch is 0 if there was none.
	Reset Reset
}

// Seat is a filled voting position.
type Seat struct {
	Node NodeID
	// Since is the epoch in which Node took the seat.
	Since Epoch
	// Replaced reports that Node must merge before it votes, because it replaced another member or
	// was a standby. Any other seat that was vacant, or was filled at bootstrap, needs no merge.
	Replaced bool
}

// Reset is a change after which every member must merge before it votes. Each member reads the
// state of Need of the Sources, counting itself, after those have adopted Epoch. Votes from earlier
// epochs then count as copies. resize.go has the exceptions for a resize with Since.
type Reset struct {
	Epoch   Epoch
	Sources []NodeID
	Need    int
	// Since, unless it is 0, is an epoch from which no quorum before this resize was larger than
	// Need.
	Since Epoch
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

// Has reports whether n is a member.
func (c *Config) Has(n NodeID) bool {
	_, ok := c.Seat(n)
	return ok
}

// Quorum returns the size of a quorum.
func (c *Config) Quorum() int { return Quorum(c.Size) }

// Members returns the IDs of the members.
func (c *Config) Members() []NodeID {
	m := make([]NodeID, len(c.Seats))
	for i, s := range c.Seats {
		m[i] = s.Node
	}
	return m
}

// MergeEpoch returns the epoch after which n must merge: that in which it replaced a member, or
// that of the last reset. It returns 0 if n need not merge.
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

// Coordinator returns the candidate that coordinates permits and erasures for key; zero if there
// are none. It uses rendezvous hashing [Thaler and Ravishankar, 1998], so nodes with the same
// candidates choose the same one.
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

// Configuration changes. Each returns a new Config and leaves c unchanged.

func (c *Config) next() Config {
	n := c.Clone()
	n.Epoch++
	return n
}

// Add gives a vacant seat to n, which may vote without a merge.
func (c *Config) Add(n NodeID) Config {
	d := c.next()
	d.seat(Seat{Node: n, Since: d.Epoch})
	return d
}

// Replace gives the seat of old, or a vacant one if old is zero, to n, which merges before it
// votes.
func (c *Config) Replace(old, n NodeID) Config {
	d := c.next()
	d.unseat(old)
	d.seat(Seat{Node: n, Since: d.Epoch, Replaced: true})
	return d
}

// Grow adds a vacant seat. Every member then merges a quorum of the old configuration.
func (c *Config) Grow() Config {
	d := c.next()
	d.Size++
	d.Reset = Reset{Epoch: d.Epoch, Sources: c.Members(), Need: c.Quorum()}
	return d
}

// Shrink removes the seat of leaver, or a vacant seat if leaver is zero. Every member then merges a
// quorum of the old configuration.
func (c *Config) Shrink(leaver NodeID) Config {
	d := c.next()
	d.Size--
	d.unseat(leaver)
	d.Reset = Reset{Epoch: d.Epoch, Sources: c.Members(), Need: c.Quorum()}
	return d
}

// Recover replaces the members that lost their state with others, the nodes that now run under
// their names. Every member then merges need of the kept members, which together store everything
// that was chosen.
func (c *Config) Recover(kept, others []NodeID, need int) Config {
	d := c.next()
	d.Reset = Reset{Epoch: d.Epoch, Sources: slices.Clone(kept), Need: need}
	d.reseat(kept, others)
	return d
}

// Rebootstrap bootstraps a new cluster from the state of the kept members.
func (c *Config) Rebootstrap(id ClusterID, kept, others []NodeID) Config {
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

// NewConfig returns the first configuration of a cluster. At most size of the nodes become members.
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

// DataLoss describes the data that was lost when survivors of another cluster bootstrapped this
// one; "" if they did not. After a later reset the survivors are no longer known.
func (c *Config) DataLoss() string {
	const many = "more members lost their state than the cluster tolerates: a new cluster "
	switch {
	case c.Former == 0:
		return ""
	case c.Reset.Epoch > 1:
		return many + "was bootstrapped, and entries that only they stored are lost"
	case len(c.Reset.Sources) == 0:
		return "every member lost its state: a new cluster was bootstrapped, and all entries are lost"
	}
	return many + fmt.Sprintf("continues with the state of %s, and entries that only the others stored are lost", strings.Join(Names(c.Reset.Sources), ", "))
}

// ConfigAcceptor is the acceptor state of the Paxos instance that decides one configuration.
type ConfigAcceptor struct {
	Promised Ballot
	Vote     ConfigVote
}

// Prepare promises b if it is above the current promise, and reports whether it did.
func (x *ConfigAcceptor) Prepare(b Ballot) bool {
	if !x.Promised.Less(b) {
		return false
	}
	x.Promised = b
	return true
}

// Accept records the vote unless a higher ballot is promised, and reports whether it did.
func (x *ConfigAcceptor) Accept(v ConfigVote) bool {
	if v.Ballot.Less(x.Promised) {
		return false
	}
	x.Promised, x.Vote = v.Ballot, v
	return true
}
