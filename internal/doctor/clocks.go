package doctor

import (
	"slices"
	"time"
)

// clockTolerance is the largest difference between clocks that is not a finding. Only
// deadlines of keys depend on clocks, and they rarely need that precision.
const clockTolerance = time.Second

// reading is how far the clock of a node is ahead of ours, give or take doubt.
type clockOffset struct {
	node                string
	offset, uncertainty time.Duration
}

// judgeClocks: a deadline has passed when it has on the clocks of a quorum.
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
	d.addLasting(Warning, "Set the clocks of the hosts, best by NTP: nothing has to be restarted",
		"the clocks differ by %v: %s is ahead of %s; where those of most members are wrong, keys with a deadline go as much too early or too late",
		skew.Round(10*time.Millisecond), fast.node, slow.node)
}

// clocks are the clocks of all nodes, as we measured them now or, for nodes that do not answer
// us, as one that is connected to them did lately.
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
