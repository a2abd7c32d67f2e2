package doctor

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
