package doctor

import (
	"slices"
	"time"
)

// clockTolerance is the clock skew from which the doctor warns. Only key deadlines depend on wall
// clocks, and they rarely need more precision.
const clockTolerance = time.Second

// clockOffset is how far a node's clock is ahead of the local clock, with the uncertainty of the
// measurement.
type clockOffset struct {
	node                string
	offset, uncertainty time.Duration
}

// checkClocks reports skew between the fastest and the slowest clock. Skew matters because a
// deadline expires when it has passed on the clocks of a quorum.
func checkClocks(d *diagnosis) {
	clocks := d.clockOffsets()
	if len(clocks) < 2 {
		return
	}
	slices.SortStableFunc(clocks, func(a, b clockOffset) int { return int(a.offset - b.offset) })
	slow, fast := clocks[0], clocks[len(clocks)-1]
	skew := fast.offset - slow.offset
	if skew-slow.uncertainty-fast.uncertainty < clockTolerance {
		return
	}
	d.addLasting(Warning, "Synchronize the hosts' clocks, preferably with NTP; no restart is needed",
		"the clocks differ by %v: %s is ahead of %s; if most members' clocks are wrong, deadlines expire early or late by that amount",
		skew.Round(10*time.Millisecond), fast.node, slow.node)
}

// clockOffsets returns the clock offset of each node. For a node that sent no report, it uses the
// latest measurement by a peer that is connected to the node.
func (d *diagnosis) clockOffsets() (all []clockOffset) {
	for _, n := range d.reporting {
		all = append(all, clockOffset{n.Name, n.Ahead, n.Doubt})
	}
	for _, n := range d.reporting {
		for _, p := range n.Report.Peers {
			known := slices.ContainsFunc(all, func(r clockOffset) bool { return r.node == p.Node })
			if !known && p.Connected && p.Store && p.Doubt > 0 {
				all = append(all, clockOffset{p.Node, n.Ahead + micros(p.Ahead), n.Doubt + micros(p.Doubt)})
			}
		}
	}
	return all
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
