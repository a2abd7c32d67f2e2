package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file checks that the data of a persistent cluster stays on its disks, and has the steps that
// an operator takes where these rules keep a cluster from recovering by itself.

// awaitsDirectories is the rule that ends a schedule whose persistent cluster waits for lost data
// directories. That is no violation.
const awaitsDirectories = "the cluster waits for its directories"

// directoryPatience is how long a node must report that wait before the schedule ends, in
// milliseconds.
const directoryPatience = 1500

// announcesStorage reports whether the nodes can know which of them are persistent.
func (w *world) announcesStorage() bool {
	return !slices.ContainsFunc(w.hosts, func(h *host) bool { return !slices.Contains(h.capabilities(), paxos.CapSpace) })
}

// hidesCapabilities reports whether the first nodes have yet to form a cluster with both kinds of
// members, such as one on its way from memory to disks. They do that only while they do not know
// each other's storage.
func (w *world) hidesCapabilities() bool {
	differs := func(h *host) bool { return (h.disk == nil) != (w.hosts[0].disk == nil) }
	return w.witness.latest == nil && slices.ContainsFunc(w.hosts[:w.opt.Size], differs) && w.announcesStorage()
}

// isPersistent reports whether a member ID belongs to a node with a disk.
func (x *witness) isPersistent(n paxos.NodeID) bool {
	if n.IsPlaceholder() {
		n = x.vacated[n.Name]
	}
	member := x.memberOf(n)
	return member != nil && member.isPersistent
}

// checkStorage checks a configuration when it is first reported.
func (x *witness) checkStorage(c *paxos.Config) {
	before := x.configs[epochOf{c.Cluster, c.Epoch - 1}]
	switch {
	case c.Epoch == 1 && c.Former != 0 && slices.ContainsFunc(c.Members(), x.isPersistent):
		x.w.fail("a persistent node bootstraps again", "%s", showConfig(c))
	case before != nil && x.w.announcesStorage():
		x.checkNewSeats(before, c)
	}
}

// checkNewSeats checks that no in-memory node has taken the seat of a persistent member, or any
// seat of a cluster whose members are all persistent.
func (x *witness) checkNewSeats(before, c *paxos.Config) {
	isInMemory := func(n paxos.NodeID) bool { return !x.isPersistent(n) }
	added := slices.DeleteFunc(c.Acceptors(), before.Has)
	removed := slices.DeleteFunc(before.Members(), c.Has)
	replacesPersistent := len(removed) == 1 && x.isPersistent(removed[0])
	if slices.ContainsFunc(added, isInMemory) && (replacesPersistent || !slices.ContainsFunc(before.Members(), isInMemory)) {
		x.w.fail("an in-memory node takes a persistent seat", "%s follows %s", showConfig(c), showConfig(before))
	}
}

// endIfAwaitingDirectories ends the schedule once a node has reported for some time that only lost
// directories can restore its quorum. Call it repeatedly while no further faults occur.
func (w *world) endIfAwaitingDirectories() {
	running := w.runningNodes()
	i := slices.IndexFunc(running, func(l *incarnation) bool { return len(l.n.View().WithoutState()) > 0 })
	switch {
	case i < 0:
		w.awaitsDirectoriesSince = 0
	case w.awaitsDirectoriesSince == 0:
		w.awaitsDirectoriesSince = w.now
	case w.now-w.awaitsDirectoriesSince >= directoryPatience:
		w.checkWaitIsExcused(running[i])
		w.fail(awaitsDirectories, "%s", running[i].id)
	}
}

// checkWaitIsExcused checks that the faults justify the wait that l reports. After one lost disk,
// a salvage of the survivors must find every key.
func (w *world) checkWaitIsExcused(l *incarnation) {
	cfg, without := l.n.Member.Config(), l.n.View().WithoutState()
	kept := slices.DeleteFunc(cfg.Members(), func(n paxos.NodeID) bool { return slices.Contains(without, n.Name) })
	var others []paxos.NodeID
	for _, name := range without {
		others = append(others, w.hostOf(name).running.id)
	}
	salvaged := cfg.Rebootstrap(0, kept, others)
	switch {
	case w.forbidsBootstrap:
		w.witness.checkSalvageIsExcused(&salvaged)
	case w.opt.Outages > 0:
		w.checkNothingLost(&salvaged)
	case w.opt.BoundedLoss && !w.hasLostResetSources(cfg):
		w.fail("a tolerated loss needs an operator", "%s waits for %v in %s", l.id, without, showConfig(cfg))
	}
	w.checkAgreement()
}

// hasLostResetSources reports whether too few sources of the last reset are left for a merge.
// toleratesLoss allows that, because it also counts a member that has filled a vacant seat since.
func (w *world) hasLostResetSources(c *paxos.Config) bool {
	isLost := func(n paxos.NodeID) bool {
		l := w.hostOf(n.Name).running
		return l == nil || l.id != n
	}
	return len(slices.DeleteFunc(slices.Clone(c.Reset.Sources), isLost)) < c.Reset.Need
}

// pendingMoveToDisk requires that no member stays in memory beside a persistent spare, if the
// persistent nodes are a quorum and nothing else keeps the seats from moving.
func (w *world) pendingMoveToDisk() reason {
	c := w.hosts[0].running.config
	if !w.announcesStorage() || w.opt.timing().Replace == hour || c.Size == 1 {
		return nil
	}
	persistent := slices.DeleteFunc(w.runningNodes(), func(l *incarnation) bool { return l.disk == nil })
	isIdle := func(l *incarnation) bool { return !slices.Contains(paxos.Names(c.Members()), l.name) }
	isInMemory := func(n paxos.NodeID) bool { return !w.witness.isPersistent(n) }
	if len(persistent) >= c.Quorum() && slices.ContainsFunc(persistent, isIdle) && slices.ContainsFunc(c.Members(), isInMemory) {
		return func() string { return "a member stays in memory in " + showConfig(c) }
	}
	return nil
}

// giveDirectories follows the doctor's advice for in-memory nodes beside persistent members: it
// restarts those without a seat with a disk. It reports whether there were any.
func (w *world) giveDirectories() (hasGiven bool) {
	cfg := w.witness.latest
	if !w.announcesStorage() || !slices.ContainsFunc(cfg.Members(), w.witness.isPersistent) {
		return false
	}
	for _, l := range w.runningNodes() {
		if l.disk == nil && !cfg.Has(l.id) {
			l.crash()
			l.host.disk, l.joinsOnly, l.starts, hasGiven = &disk{}, true, l.starts+1000, true
			w.restart(l.host, 10)
		}
	}
	return hasGiven
}
