package doctor

import "time"

// checkDisks reports nodes whose data directory was rolled back or lacks a file, or whose disk does
// not respond. Such a member stays connected, so the other nodes still count it toward their
// quorum.
func checkDisks(d *diagnosis) {
	for _, c := range d.clusters {
		for _, n := range c.nodes {
			if n.Report.RolledBack && n.Report.Damage.LostState == "" {
				d.add(Warning, "Start all other members; the node rejoins once enough of them are intact. If too few are, see \"Rollback\" in docs/operating/disk-failure.md",
					"the data directory of %s was rolled back: it lacks writes that the member had made, so it cannot vote", n.Name)
			}
			if !n.Report.DiskStalled {
				continue
			}
			level, effect := Warning, "it cannot vote, and serves requests through the other members"
			if n.Report.Member() && d.countVoters(c) < quorumOf(c.latest.Size) {
				level, effect = Critical, "it cannot vote, and too few other members do, so the cluster is unavailable"
			}
			if n.Report.DiskMissing != "" {
				d.add(level, missingFilesAdvice(level), "the data directory of %s is missing a file: %s while the node was running; %s",
					n.Name, n.Report.DiskMissing, effect)
				continue
			}
			if n.Report.DiskNoSpace != "" {
				d.add(level, "Free space on the volume or enlarge it; the node then continues. See \"Full disk\" in docs/operating/full-cluster.md",
					"the disk of %s has no space left (%s): %s", n.Name, n.Report.DiskNoSpace, effect)
				continue
			}
			d.add(level, "Restart no other member. Check the device and the kernel log on its host; the node recovers when the disk does. "+
				"If the disk is lost, stop the node while a quorum of the others votes, and start it with an empty directory on another disk",
				"the disk of %s has not responded for %v: %s", n.Name,
				(time.Duration(n.Report.DiskWait) * time.Millisecond).Round(time.Second), effect)
		}
	}
}

// missingFilesAdvice returns the remedy for a missing file. It is critical if too few other members
// vote.
func missingFilesAdvice(level Level) string {
	const moveBack = "If the file or directory was moved, move it back; the node then recovers. "
	if level == Critical {
		return moveBack + "Otherwise restart no node, because the running nodes may have the last copy of the keys; " +
			"see \"Missing files\" in docs/operating/disk-failure.md"
	}
	return moveBack + "Otherwise stop the node while a quorum of the others votes, and start it with an empty directory"
}
