package main

import "slices"

// The scenarios with five members on loopback. They share a cluster, so those with members down are
// last.
var (
	manyPutsOfFive = scenario{put, 64, atLeader, fiveHere}
	fiveScenarios  = []scenario{{put, 1, atLeader, fiveHere}, manyPutsOfFive, {put, 64, spread, fiveHere},
		{contended, 5, spread, fiveHere}, {contended, 65, spread, fiveHere}, {put, 64, atLeader, fiveHere.without(2)}}
)

// without returns the network with that many members down.
func (n network) without(members int) network {
	n.down = members
	return n
}

// killFollowers kills nodes other than the leader, until that many are down.
func (c *cluster) killFollowers(down int) error {
	if down == 0 {
		return nil
	}
	leader, err := c.leader()
	if err != nil {
		return err
	}
	missing := down
	for _, p := range c.processes {
		if p == nil {
			missing--
		}
	}
	for i, p := range slices.Backward(c.processes) {
		if missing > 0 && i != leader && p != nil {
			c.kill(i)
			missing--
		}
	}
	return nil
}
