package explore

import "github.com/paxoskv/paxoskv/internal/paxos"

// A seat may be vacated at any time, also without the pass that precedes that step in the real
// core: agreement must not depend on it. The former member keeps running with its records, and any
// merge may try it as a source. A collection needs only the members that are nodes.

func vacancyRuns() []*Run {
	deleteFirst := map[int]string{2: "D"}
	deletes := []*Run{
		{Name: "vacate-return", What: "a seat is vacated, and its member returns; an entry, a delete, a get, collects",
			Steps: []string{"v", "b"}, Passes: "m", MinStates: 48000},
		{Name: "vacate-return-full", What: "the same with a full merge",
			Steps: []string{"v", "b"}, MinStates: 35000},
		{Name: "vacate-replace", What: "a seat is vacated, then any is replaced; an entry, a delete, a get, collects",
			Steps: []string{"v", "r"}, Passes: "m", MinStates: 246000},
		{Name: "vacate-shrink", What: "a seat is vacated, then any is removed; an entry, a delete, a get, collects",
			Steps: []string{"v", "s"}, Passes: "m", MinStates: 174000},
		{Name: "vacate-repair", What: "vacate-return with anti-entropy",
			Steps: []string{"v", "b"}, Passes: "mrf", MinStates: 154000},
	}
	for _, r := range deletes {
		r.Ballots, r.Live, r.TiesHold, r.Ops, r.OpsAt, r.Collect = 3, true, true, "g", deleteFirst, true
	}
	return append(deletes, []*Run{
		{Name: "vacate-puts", What: "a seat is vacated, and its member returns; two ballots of puts",
			Ballots: 2, Steps: []string{"v", "b"}, Passes: "m", Ops: "n", MinStates: 19000},
		{Name: "vacate-unmerged", What: "a replace, a vacated seat, then a return or a shrink; an entry, a delete, collects",
			Ballots: 2, Steps: []string{"r", "v", "bs"}, Passes: "m", Live: true, TiesHold: true, Ops: "D", Collect: true, MinStates: 295000},
		{Name: "vacate-undo", What: "four members: a seat is vacated, a shrink, then a return or a resize; one put", Long: true,
			Ballots: 1, Members: 4, Steps: []string{"v", "s", "bgs"}, Passes: "m", Ops: "n", MinStates: 477000},
		{Name: "vacate-resizing", What: "five members: an online shrink, a vacated seat, then its return; one put", Long: true,
			Ballots: 1, Members: 5, Steps: []string{"s", "v", "b"}, Passes: "m", Ops: "n", MinStates: 30776000},
	}...)
}

// returns returns the configurations in which a former member takes its vacated seat again. had is
// the bit set of the nodes that have been members.
func returns(cfg config, had int) (all []paxos.Config) {
	for i := range maxNodes {
		if former := nodeID(i); (had&^cfg.seats)>>i&1 == 1 && cfg.Has(former.Placeholder()) {
			all = append(all, cfg.Replace(former.Placeholder(), former))
		}
	}
	return all
}
