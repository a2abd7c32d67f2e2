package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// openRecords returns paxos.Timing.OpenRecords. A schedule has few keys, so with the default it
// would never pack a mutable record. Half of the schedules pack every record at once, and a quarter
// keep only one open.
func (o Options) openRecords() int { return [...]int{-1, -1, 1, 0}[paxos.Mix(o.Seed)%4] }

// checkRemembered checks, after an input, what the acceptor remembers of each key of which the node
// has just learned an entry.
func (l *incarnation) checkRemembered(learned []paxos.Learned) {
	v := l.n.View()
	for _, x := range learned {
		e := v.Remembered(x.Key)
		switch cluster := v.Config().Cluster; {
		case e == nil:
		case !l.w.witness.revChosen(chainOf{cluster, x.Key}, e.Rev):
			l.w.fail("remembered what was not chosen", "%s remembers %s of %s", l.id, e, x.Key)
		case x.Cluster == cluster && !x.Entry.IsIntent() && e.Rev.Less(x.Entry.Rev):
			l.w.fail("remembered a replaced entry", "%s remembers %s of %s, and has learned %s", l.id, e, x.Key, x.Entry)
		}
	}
}
