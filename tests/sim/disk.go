package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// disk is the state that a host keeps across restarts: a member ID and the durable writes. A batch
// that is interrupted by a crash is applied completely or not at all, like a transaction.
type disk struct {
	owner *identity
	diskCopy
	// copies are the contents before each batch of this identity.
	copies []diskCopy
	// rollback is nil unless the disk was rolled back. rejoining is the identity that replaces
	// owner once it is written.
	rollback  *rollback
	rejoining *identity
	// inFlight is the batch that is being written, or nil.
	inFlight []paxos.Write
	// unscrubbed has the keys whose damaged values no scrub has reported. lacksRecords is set from
	// the loss of a record until the node has written it again, or has written a new member ID.
	unscrubbed   []paxos.Key
	lacksRecords bool
	// hangsUntil is the time before which no write completes.
	hangsUntil int64
}

// completeBatch makes the current batch durable.
func (d *disk) completeBatch() {
	d.countBatch()
	d.writes = append(d.writes, d.inFlight...)
	d.inFlight = nil
}

// uninitialized reports whether a node that starts from this disk has no configuration.
func (d *disk) uninitialized() bool {
	fresh := true
	for _, w := range d.writes {
		fresh = fresh && (w.Kind != paxos.WriteMember || w.Member.Config.Epoch == 0)
	}
	return fresh && !d.lacksRecords // such a node never bootstraps
}

// hasState reports whether the host's next incarnation continues as the same member.
func (h *host) hasState() bool { return h.disk != nil && h.disk.owner != nil }

// wipe erases the host's disk, so that it restarts without its state.
func (h *host) wipe() {
	if h.disk != nil {
		*h.disk = disk{}
	}
}

// maxHang is the longest time for which a write hangs, in milliseconds.
const maxHang = 200

// commit starts to write the node's pending batch, unless one is in flight.
func (l *incarnation) commit() {
	if l.disk == nil {
		return
	}
	ws := l.n.Writes()
	if ws == nil {
		return
	}
	l.disk.inFlight = ws
	longest := l.w.opt.Sync
	if l.w.opt.Stall > 0 && !l.w.calm && l.w.dsk.IntN(100) == 0 {
		longest = maxHang
	}
	l.w.after(between(l.w.dsk, 0, longest), l.completeCommit)
}

// completeCommit makes the batch in flight durable, as soon as the disk does not hang.
func (l *incarnation) completeCommit() {
	switch {
	case l.dead:
	case l.w.now < l.disk.hangsUntil:
		l.w.after(10, l.completeCommit)
	default:
		l.checkBatchKeepsValues()
		l.w.countDurableStep(l.disk.inFlight)
		l.disk.completeBatch()
		l.run(func() { l.do(func(out *paxos.Output) { l.n.Written(l.clockNow(), out) }) })
	}
}

// interruptBatch randomly completes or discards the batch in flight, at a crash. A demotion
// precedes its batch, and may complete alone.
func (d *disk) interruptBatch(chance *rand.Rand) {
	if d.inFlight != nil && chance.IntN(2) == 0 {
		d.completeBatch()
	}
	demotion := paxos.Write{Kind: paxos.WriteDemoteVotes}
	if slices.Contains(d.inFlight, demotion) && chance.IntN(2) == 0 {
		d.writes = append(d.writes, demotion)
	}
	d.inFlight = nil
}

// load restores an incarnation from its disk. The first one has no state to load, but counts its
// batches too.
func (l *incarnation) load(first bool) {
	l.disk.runs = append(slices.Clip(l.disk.runs), paxos.Run{Incarnation: l.proposerID.Incarnation})
	if first {
		if l.hasMarks() {
			l.n.Member.Resume(l.proposerID.Incarnation, nil, paxos.SavedMarks{}, nil)
		}
		return
	}
	for _, w := range l.loadedWrites() {
		l.n.Load(w)
	}
	l.loadLostState()
	l.loadCapabilities()
	l.writes = append(l.writes, l.disk.writes...)
	for _, g := range l.n.Acceptor.Ties.Monitored() {
		l.onMonitorChange(paxos.MonitorChange{Tie: g})
	}
	cfg := l.n.Member.Config()
	l.w.witness.loaded(l, cfg)
	l.cluster = cfg.Cluster
	l.do(func(out *paxos.Output) {
		if l.hasMarks() {
			l.n.Resume(l.clockNow(), l.proposerID, l.disk.runs[:len(l.disk.runs)-1], l.disk.marks, out)
		} else {
			l.n.Continue(l.clockNow(), l.proposerID, out)
		}
	})
}
