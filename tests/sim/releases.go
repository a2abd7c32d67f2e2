package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// release is a release operation of a client.
type release struct {
	on  *incarnation
	op  paxos.OpID
	key paxos.Key
	rev paxos.Rev
	// sent is the last ballot at which the witness saw it propose its tombstone.
	sent paxos.Ballot
}

// release starts the release of an entry. Its client does not wait for the result.
func (l *incarnation) release(key paxos.Key, rev paxos.Rev) *release {
	w := l.w
	w.tracef("%s releases %s of %s", l.id, rev, key)
	l.nextOp++
	r := &release{on: l, op: l.nextOp, key: key, rev: rev}
	w.witness.released[releaseBy{l.number, keyBallot{key, rev}}] = r
	w.stats.Releases++
	l.releases[r.op] = true
	l.do(func(out *paxos.Output) {
		l.n.Start(l.clockNow(), r.op, paxos.Request{Kind: paxos.Release, Key: key, Rev: rev}, out)
	})
	return r
}

// cancel cancels a release whose client has timed out, and checks what its node reports: a release
// that has sent its tombstone is indeterminate.
func (r *release) cancel() {
	l, sent := r.on, false
	if !l.releases[r.op] {
		return
	}
	delete(l.releases, r.op)
	l.do(func(out *paxos.Output) { sent = l.n.Cancel(l.clockNow(), r.op, out) })
	l.w.tracef("%s cancels the release of %s of %s, sent=%t", l.id, r.rev, r.key, sent)
	switch {
	case sent:
		l.mustSettle(r.key, r.sent)
	case !r.sent.IsZero():
		l.w.fail("a release reported no change after it sent a tombstone", "%s, for %s of %s at %s", l.id, r.rev, r.key, r.sent)
	}
}

// unsettled is a change that was sent at a ballot by an operation that ended as indeterminate.
type unsettled struct {
	on *incarnation
	chainOf
	ballot paxos.Ballot
	// lastOp is the last operation that its node had started by then.
	lastOp paxos.OpID
}

// mustSettle records that l has to settle a key up to a ballot.
func (l *incarnation) mustSettle(key paxos.Key, b paxos.Ballot) {
	if !b.IsZero() {
		l.w.stats.Settled++
		l.w.unsettled = append(l.w.unsettled, unsettled{l, chainOf{l.n.Member.Config().Cluster, key}, b, l.nextOp})
	}
}

// pendingSettle describes an indeterminate change that can still take effect although its node is
// running and has a quorum, because nothing was chosen at or above its ballot. It returns nil if
// there is none.
func (w *world) pendingSettle() reason {
	for _, u := range w.unsettled {
		if u.on.dead || u.on.cluster != u.cluster {
			continue
		}
		if u.isOpen() {
			return because("%s has not settled %s of %s", u.on.id, u.ballot, u.key)
		}
	}
	return nil
}

// isOpen reports whether nothing was chosen at or above the ballot of the change.
func (u unsettled) isOpen() bool {
	last := u.on.w.witness.last(u.chainOf)
	return last == nil || last.ballot.Less(u.ballot)
}

// checkSettledFirst checks that a call reports the state of its key only after the earlier
// indeterminate changes of its node are settled. A permanent entry needs no settling, because
// nothing can replace it.
func (c *call) checkSettledFirst(r paxos.Result) {
	mayChange := r.Kind == paxos.NotFound || r.Kind == paxos.Found && len(r.Entry.Ties) > 0
	for _, u := range c.w.unsettled {
		if mayChange && u.on == c.on && u.lastOp < c.op && u.chainOf == (chainOf{c.cluster, c.key}) && u.isOpen() {
			c.w.fail("a result before an earlier change was settled", "%s, while the change at %s may still take effect", c, u.ballot)
		}
	}
}
