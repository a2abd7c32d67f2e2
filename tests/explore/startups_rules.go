package explore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the invariants of the search of starts and stops.

// recordConfig checks a configuration when its first node has adopted it.
func (f *fleet) recordConfig(c *paxos.Config) {
	before := f.latest(c.Cluster)
	switch {
	case c.Epoch == 0, before != nil && before.Epoch >= c.Epoch:
		return
	case before == nil:
		f.violation = cmp.Or(f.violation, f.checkBootstrap(c))
		f.clusters = append(f.clusters, c.Cluster)
	default:
		f.violation = cmp.Or(f.violation, f.checkSuccessor(before, c))
	}
	f.configs = append(f.configs, c)
}

// countPersistent counts the persistent nodes among some member IDs.
func (f *fleet) countPersistent(ids []paxos.NodeID) (count int) {
	for _, id := range ids {
		if f.isPersistent[id] {
			count++
		}
	}
	return count
}

// checkBootstrap checks the first configuration of a cluster.
func (f *fleet) checkBootstrap(c *paxos.Config) string {
	persistent, down := f.countPersistent(c.Members()), len(f.hosts)-len(f.All())
	hasDirectory := func(n *fleetNode) bool { return n.directory != nil }
	switch {
	case c.Former != 0 && persistent > 0:
		return "a persistent node bootstraps again"
	case c.Former == 0 && down >= c.Quorum():
		return fmt.Sprintf("a cluster is bootstrapped while %d seeds are unaccounted for", down)
	case c.Former == 0 && persistent < len(c.Seats) && slices.ContainsFunc(f.All(), hasDirectory):
		return "an in-memory node gets a first seat beside a persistent node"
	}
	return ""
}

// checkSuccessor checks that a change of members moves no data into memory.
func (f *fleet) checkSuccessor(before, c *paxos.Config) string {
	inMemory := func(c *paxos.Config) int { return len(c.Acceptors()) - f.countPersistent(c.Acceptors()) }
	if f.countPersistent(before.Members()) > 0 && inMemory(c) > inMemory(before) {
		return "an in-memory node takes a persistent seat"
	}
	return ""
}

// check returns a violation of the state, or "". It changes the state.
func (f *fleet) check() string {
	return cmp.Or(f.violation, f.checkIdleDisks(), f.checkFirstKey(), f.checkWrites())
}

// checkIdleDisks checks that no member stays in memory while as many persistent nodes run as the
// cluster has seats.
func (f *fleet) checkIdleDisks() string {
	persistent := slices.DeleteFunc(slices.Clone(f.All()), func(n *fleetNode) bool { return n.directory == nil })
	if f.run.First != volatile || len(persistent) < 3 {
		return ""
	}
	if latest := f.latest(f.clusters[0]); f.countPersistent(latest.Members()) < latest.Size {
		return "a member stays in memory beside a persistent spare"
	}
	return ""
}

// checkFirstKey checks that the first cluster has its key, and returns it while a quorum of its
// members runs. A rolling restart must leave all seats filled.
func (f *fleet) checkFirstKey() string {
	if f.run.First == 0 {
		return ""
	}
	latest := f.latest(f.clusters[0])
	members := slices.DeleteFunc(slices.Clone(f.All()), func(n *fleetNode) bool { return !latest.Has(n.Member.Self()) })
	if f.run.OneAtATime && len(f.All()) == len(f.hosts) && len(members) < latest.Size {
		return "a restarted member has not regained its seat"
	}
	if len(members) < latest.Quorum() || !slices.ContainsFunc(members, func(n *fleetNode) bool { return n.Member.Quorum() }) {
		return ""
	}
	for _, n := range members {
		if f.call(n, paxos.Request{Kind: paxos.Get, Key: firstKey}).Kind != paxos.Found {
			return n.Name() + " does not return the key"
		}
	}
	return ""
}

// checkWrites checks that no cluster accepts a write while a member of an older one runs, and that
// any other node with a quorum accepts it.
func (f *fleet) checkWrites() string {
	age := func(n *fleetNode) int { return slices.Index(f.clusters, n.Member.Config().Cluster) }
	for _, n := range f.All() {
		if !n.Member.Quorum() {
			continue
		}
		older := slices.DeleteFunc(slices.Clone(f.All()), func(o *fleetNode) bool { return age(o) < 0 || age(o) >= age(n) })
		isMember := func(o *fleetNode) bool { return o.Member.Config().Has(o.Member.Self()) }
		result := f.call(n, paxos.Request{Kind: paxos.Put, Key: paxos.Key(n.Name()), Value: "v"})
		switch {
		case slices.ContainsFunc(older, isMember) && result.Kind != paxos.Refused:
			return n.Name() + " accepts a write beside an older cluster"
		case !result.Mine && age(n) == 0:
			return n.Name() + " refuses a write of the oldest cluster"
		}
	}
	return ""
}
