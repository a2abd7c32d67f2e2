package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// capabilities returns the capabilities of the host's node in this schedule.
func (h *host) capabilities() (names []paxos.Capability) {
	if h.w.opt.Probes {
		names = append(names, paxos.CapConfirm)
	}
	if h.hasMarks() {
		names = append(names, paxos.CapMarks)
	}
	if h.w.opt.Lockers > 0 && !h.released {
		names = append(names, paxos.CapLocks)
	}
	if h.leaves() {
		names = append(names, paxos.CapLeave)
	}
	if h.w.opt.Provisional && !h.released {
		names = append(names, paxos.CapProvisional)
	}
	if h.w.opt.Grows {
		names = append(names, paxos.CapGrow)
	}
	if h.w.opt.Listers > 0 && (!h.w.opt.NoLongPolls || h.index%2 == 0) {
		names = append(names, paxos.CapPrefix, paxos.CapCount)
	}
	if h.w.opt.Surveys > 0 && !h.released && (!h.w.opt.NoLongPolls || h.index != 1) {
		names = append(names, paxos.CapSurvey)
	}
	if h.repairs() {
		names = append(names, paxos.CapRepair)
	}
	if h.vacates() {
		names = append(names, paxos.CapVacate)
	}
	if h.hasStubs() {
		names = append(names, paxos.CapStubs)
	}
	if h.repairsDamage() {
		names = append(names, paxos.CapDamage)
	}
	if h.w.opt.Fills || h.w.opt.Successions || h.w.opt.Room > 0 && !h.released {
		names = append(names, paxos.CapSpace)
	}
	if h.w.opt.Fills && h.index != 1 {
		names = append(names, paxos.CapRestore)
	}
	return names
}

// cannotDecode reports whether a message is lost because the host's node lacks its capability.
func (h *host) cannotDecode(b paxos.Body) bool {
	switch paxos.Requires(b) {
	case paxos.CapProvisional, paxos.CapSpace:
		return h.released
	case paxos.CapStubs:
		return !h.hasStubs()
	case paxos.CapRepair:
		return !h.repairs()
	case paxos.CapVacate:
		return !h.vacates()
	}
	return false
}

func (h *host) hasMarks() bool { return h.w.opt.Marks && !h.released }

// learnCapabilities gives l the capabilities of a connected node. A node that has none stands for a
// release that uses no extension, so it learns that its peers have none either.
func (l *incarnation) learnCapabilities(h *host) {
	if incarnation, needs := l.n.Member.NeedsCapabilities(h.name); needs && !l.w.hidesCapabilities() {
		var names []paxos.Capability
		if l.capabilities() != nil {
			names = h.capabilities()
		}
		if !l.repairs() { // it would use what an older release does not know
			names = slices.DeleteFunc(names, func(c paxos.Capability) bool { return c == paxos.CapRepair })
		}
		if !l.vacates() {
			names = slices.DeleteFunc(names, func(c paxos.Capability) bool { return c == paxos.CapVacate })
		}
		if !l.repairsDamage() {
			names = slices.DeleteFunc(names, func(c paxos.Capability) bool { return c == paxos.CapDamage })
		}
		l.do(func(out *paxos.Output) { l.n.SetCapabilities(l.clockNow(), h.name, incarnation, names, out) })
	}
}
