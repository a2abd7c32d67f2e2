package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// disk is what a host keeps across its starts: an identity, and the writes that were made
// durable. If a life ends during a batch of writes, the batch is durable either
// completely or not at all, like a transaction.
type disk struct {
	who *identity
	diskCopy
	// copies are the contents before each batch of this identity.
	copies []diskCopy
	// rollback is nil unless the disk was rolled back. rejoining is the identity that replaces who once it is written.
	rollback  *rollback
	rejoining *identity
	// flying is the batch that is being written, or nil.
	flying []paxos.Write
}

// land makes the current batch durable.
func (d *disk) land() {
	d.countBatch()
	d.writes = append(d.writes, d.flying...)
	d.flying = nil
}

// fresh says whether a node that starts from this disk would have no configuration.
func (d *disk) fresh() bool {
	fresh := true
	for _, w := range d.writes {
		fresh = fresh && (w.Kind != paxos.WriteMember || w.Member.Config.Epoch == 0)
	}
	return fresh
}

// keeps says whether the host's next life continues where the last one stopped.
func (h *host) keeps() bool { return h.disk != nil && h.disk.who != nil }

// wipe makes the host start from nothing the next time.
func (h *host) wipe() {
	if h.disk != nil {
		*h.disk = disk{}
	}
}

// maxHang is the longest time for which a write hangs, in milliseconds.
const maxHang = 200

// commit writes what has gathered, unless a batch is already being written.
func (l *life) commit() {
	if l.disk == nil {
		return
	}
	ws := l.n.Writes()
	if ws == nil {
		return
	}
	l.disk.flying = ws
	longest := l.w.opt.Sync
	if l.w.opt.Stall > 0 && !l.w.calm && l.w.dsk.IntN(100) == 0 {
		longest = maxHang
	}
	l.w.after(between(l.w.dsk, 0, longest), func() {
		if l.dead {
			return
		}
		l.disk.land()
		l.run(func() { l.do(func(out *paxos.Output) { l.n.Written(l.clockNow(), out) }) })
	})
}

// cutOff ends the current batch together with its life.
func (d *disk) cutOff(chance *rand.Rand) {
	if d.flying != nil && chance.IntN(2) == 0 {
		d.land()
	}
	d.flying = nil
}

// load makes a life begin with the state on the disk. A first life has none, but counts its batches too.
func (l *life) load(first bool) {
	l.disk.runs = append(slices.Clip(l.disk.runs), paxos.Run{Incarnation: l.as.Incarnation})
	if first {
		if l.hasMarks() {
			l.n.Member.Resume(l.as.Incarnation, nil, paxos.SavedMarks{}, nil)
		}
		return
	}
	for _, w := range l.disk.writes {
		l.n.Load(w)
	}
	l.writes = append(l.writes, l.disk.writes...)
	for _, g := range l.n.Acceptor.Watched() {
		l.watch(paxos.MonitorChange{Tie: g})
	}
	cfg := l.n.Member.Config()
	l.w.witness.found(l, cfg)
	l.in = cfg.Cluster
	l.do(func(out *paxos.Output) {
		if l.hasMarks() {
			l.n.Resume(l.clockNow(), l.as, l.disk.runs[:len(l.disk.runs)-1], l.disk.marks, out)
		} else {
			l.n.Continue(l.clockNow(), l.as, out)
		}
	})
}
