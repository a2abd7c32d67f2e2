package doctor

import "time"

// checkCopies reports members and standbys that do not have all data yet.
func checkCopies(d *diagnosis) {
	const ifStalled = "If it makes no progress, check that it is connected to voting members"
	for _, c := range d.clusters {
		for _, n := range c.nodes {
			switch r := n.Report; {
			case !c.quorum || r.RolledBack: // another check reports the cause
			case r.Member() && !r.Voting:
				d.add(Notice, "Restart no other member until it votes. "+ifStalled,
					"%s is merging state from the other members (%d of %d slots) and does not vote yet", n.Name, r.Merged, r.ToMerge)
			case r.LacksData() && d.isUndersized(c, n):
				d.addUndersized(c, n)
			case r.Member() && r.LacksData():
				d.add(Notice, "It catches up automatically; restart no other member until then. "+ifStalled,
					"%s votes, but is behind (%s), so some keys may lack a copy", n.Name, r.CopyProgress())
			case r.LacksData():
				d.add(Notice, "It catches up automatically; stop no member until then. "+ifStalled,
					"the standby %s is behind (%s)", n.Name, r.CopyProgress())
			}
		}
	}
}

// UncomparedCopy describes a node that has not compared its data with the members' within the given
// time, or returns "" if there is none. The findings do not cover a write that such a node has
// missed in that time.
func (f *Facts) UncomparedCopy(within time.Duration) string {
	for _, n := range f.Nodes {
		if r := n.Report; r != nil && r.Failed == "" && r.CopyAge > within.Milliseconds() {
			return n.Name + " has yet to check that it has all recent writes"
		}
	}
	return ""
}
