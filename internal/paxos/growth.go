package paxos

import "slices"

// GrowFromOne gives a cluster of one a new seat for each spare. Every spare then merges the sole
// member, which is the only quorum of the old configuration. Grow cannot do this: with a vacant
// second seat, no quorum would be left to fill it.
func (c *Config) GrowFromOne(spares []NodeID) Config {
	d := c.next()
	d.Size += len(spares)
	d.Reset = Reset{Epoch: d.Epoch, Sources: c.Members(), Need: 1}
	for _, n := range spares {
		d.seat(Seat{Node: n, Since: d.Epoch})
	}
	return d
}

// GrewFromOne reports whether c is the result of GrowFromOne, the only reset that fills new seats.
func (c *Config) GrewFromOne() bool {
	isNew := func(s Seat) bool { return s.Since == c.Epoch && !s.Replaced }
	return c.Epoch > 1 && c.Reset.Epoch == c.Epoch && slices.ContainsFunc(c.Seats, isNew)
}
