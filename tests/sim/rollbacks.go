package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file rolls disks back, and checks that exactly the members that were rolled back detect it.

// diskCopy is the content of a disk at one moment.
type diskCopy struct {
	writes       []paxos.Write
	runs         []paxos.Run
	marks        paxos.SavedMarks
	capabilities []paxos.MemberCapabilities
}

// rollback records that a disk lacks writes of its member.
type rollback struct {
	// epoch is the member's epoch at the rollback. A seat of a later epoch starts without state, so
	// it has lost nothing.
	epoch paxos.Epoch
	// uninformed is set once a member has sent marks that do not prove the rollback.
	uninformed bool
}

// undetectable stops a schedule in which a rollback is beyond the documented limits. It is not a
// violation.
const undetectable = "an undetectable rollback"

// drawRollbacks gives most nodes disks, and rolls them back in two schedules of three. The others
// only check that no healthy member is suspected.
func (o *Options) drawRollbacks(r *rand.Rand) {
	o.Marks, o.Disks, o.Released = true, [...]float64{1, 1, 1, 0.7}[r.IntN(4)], [...]float64{0, 0, 0, 0.3}[r.IntN(4)]
	o.Size, o.Faults[faultPower] = max(o.Size, 3), r.IntN(3)
	if r.IntN(3) > 0 {
		o.Faults[faultRollback] = 12
		o.Duration, o.FaultInterval, o.Calls = 2*o.Duration, 2*o.FaultInterval, o.Calls+3
	}
}

// countBatch counts the batch that becomes durable, and applies a new member ID in it.
func (d *disk) countBatch() {
	d.copies = append(d.copies, diskCopy{slices.Clip(d.writes), d.runs, d.marks, d.capabilities})
	d.runs = slices.Clone(d.runs)
	d.runs[len(d.runs)-1].Commits++
	if slices.ContainsFunc(d.inFlight, func(w paxos.Write) bool { return w.Kind == paxos.WriteSelf }) {
		d.owner, d.rollback, d.copies, d.lacksRecords = d.rejoining, nil, nil, false
	}
}

// lacks reports whether a mark proves that the disk was rolled back.
func (d *disk) lacks(k paxos.Mark) bool {
	return k.Member == d.owner.id &&
		!slices.ContainsFunc(d.runs, func(r paxos.Run) bool { return r.Incarnation == k.Incarnation && r.Commits >= k.Commits })
}

// rollBack crashes a node and restarts it from an earlier copy of its disk, if the cluster
// tolerates the loss of that disk.
func (w *world) rollBack(l *incarnation) bool {
	d := l.disk
	if d == nil || l.released || len(d.copies) == 0 || d.rollback != nil || d.lacksRecords || !w.toleratesLoss(l) || w.witness.identities >= maxMembers {
		return false
	}
	l.crash()
	at := w.dsk.IntN(len(d.copies))
	w.tracef("the disk of %s loses its last %d batches", l.id, len(d.copies)-at)
	d.diskCopy, d.copies = d.copies[at], d.copies[:at]
	d.rollback = &rollback{epoch: l.n.Member.Config().Epoch}
	w.restart(l.host, between(w.dsk, 3, 150))
	return true
}

// seatIsRolledBack reports whether an incarnation has a seat for which its disk has lost writes.
func (l *incarnation) seatIsRolledBack() bool {
	if l.disk == nil || l.disk.rollback == nil || l.identity != l.disk.owner {
		return false
	}
	seat, ok := l.n.Member.Config().Seat(l.id)
	return ok && seat.Since <= l.disk.rollback.epoch
}

// observeMarks checks a message that is about to be sent to a host.
func (w *world) observeMarks(to *host, e paxos.Envelope) {
	if to.released && paxos.Requires(e.Body) != "" {
		w.fail("an extension without its capability", "%s sends a %T to %s", e.From, e.Body, to.name)
	}
	if b, ok := e.Body.(paxos.Marks); ok && to.disk != nil && to.disk.rollback != nil && !slices.ContainsFunc(b.Marks, to.disk.lacks) {
		to.disk.rollback.uninformed = true
	}
}

// checkStanding runs after each input. It also follows a member that takes a new ID.
func (l *incarnation) checkStanding() {
	w, m := l.w, l.n.Member
	rejoined := m.Self() != l.id
	if (rejoined || m.Standing() == paxos.RolledBack) && (l.disk == nil || l.disk.rollback == nil) {
		w.fail("a healthy member taken for rolled back", "%s", l.id)
		return
	}
	if rejoined {
		w.stats.Rejoins++
		l.starts++ // the new ID uses up an incarnation
		l.identity = &identity{id: m.Self(), member: w.witness.identities, config: l.config, former: l.identity, isPersistent: true}
		w.witness.identities++
		l.disk.rejoining = l.identity
	}
	l.checkRolledBackVoter()
}

// checkRolledBackVoter stops the schedule if a rolled-back member may vote.
func (l *incarnation) checkRolledBackVoter() {
	switch w := l.w; {
	case !w.opt.Marks || !l.seatIsRolledBack() || !l.n.Member.Voting():
	case !l.hasLostState && l.mayMissRollback():
		w.fail(undetectable, "%s", l.id)
	default:
		w.fail("a rolled-back member votes", "%s", l.id)
	}
}

// mayMissRollback reports whether a member could pass its check with the help of a node that has no
// evidence.
func (l *incarnation) mayMissRollback() bool {
	seats := l.n.Member.Config().Seats
	return l.disk.rollback.uninformed || len(seats) == 1 || slices.ContainsFunc(seats, func(s paxos.Seat) bool {
		h := l.w.hostOf(s.Node.Name)
		lostState := h.running == nil && !h.hasState() || h.running != nil && h.running.id != s.Node || h.hasState() && h.disk.owner.id != s.Node
		return h.released || lostState
	})
}
