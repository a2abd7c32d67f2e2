package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file saves the capabilities of the members, and changes the versions of nodes while they
// are down. The other nodes then act on outdated capabilities, which must break no rule.

// drawDowngrades draws four or five members, most of them persistent, that restart often.
func drawDowngrades(seed uint64, r *rand.Rand) Options {
	o := Draw([...]Profile{Disk, Disk, Seats}[seed%3], seed)
	o.Size, o.Provisional, o.Downgrades = 4+r.IntN(2), true, 0.1+0.3*r.Float64()
	o.Disks, o.Faults[faultPower] = [...]float64{1, 1, 0.7}[r.IntN(3)], 1+r.IntN(4)
	return o
}

// drawVersion chooses the version of a node that starts. An earlier release cannot open a disk
// that has had a provisional vote, or an incremental merge.
func (h *host) drawVersion() {
	if h.w.opt.Downgrades == 0 {
		return
	}
	isNewer := func(w paxos.Write) bool {
		return w.Kind == paxos.WriteProvisional || w.Member != nil && w.Member.Incremental
	}
	opens := h.disk == nil || !slices.ContainsFunc(h.disk.writes, isNewer)
	h.released = opens && h.starts > 1 && h.w.dsk.Float64() < h.w.opt.Downgrades
}

// saveCapabilities saves the capabilities of the members if their version has changed, as the
// driver does. It checks that the disk then has what each connected member has reported.
func (l *incarnation) saveCapabilities() {
	if l.disk == nil || l.released {
		return
	}
	m := l.n.Member
	if l.capabilitiesVersion != m.CapabilitiesVersion() {
		l.disk.capabilities, l.capabilitiesVersion = m.SavedCapabilities(), m.CapabilitiesVersion()
	}
	for _, s := range m.Config().Seats {
		reported := m.Supports(s.Node.Name, paxos.CapProvisional)
		if s.Node.Name == l.name || s.Node.IsPlaceholder() || reported == paxos.SupportUnknown {
			continue
		}
		if l.disk.provesProvisional(s.Node) != (reported == paxos.IsSupported) {
			l.w.fail("capabilities that are not saved", "%s, about %s", l.id, s.Node)
		}
	}
}

// loadCapabilities restores the capabilities of the members. It checks that the node then knows
// what its disk has about each member ID, and nothing else.
func (l *incarnation) loadCapabilities() {
	if l.released {
		return
	}
	l.n.LoadCapabilities(l.disk.capabilities)
	for _, s := range l.n.Member.Config().Seats {
		names, _ := l.n.Member.LastCapabilities(s.Node.Name)
		if s.Node.Name != l.name && !s.Node.IsPlaceholder() && slices.Contains(names, paxos.CapProvisional) != l.disk.provesProvisional(s.Node) {
			l.w.fail("other capabilities after a restart", "%s has %v for %s", l.id, names, s.Node)
		}
	}
}

// provesProvisional reports whether the disk says that a member has paxos.CapProvisional.
func (d *disk) provesProvisional(member paxos.NodeID) bool {
	return slices.ContainsFunc(d.capabilities, func(c paxos.MemberCapabilities) bool {
		return c.Member == member && slices.Contains(c.Names, paxos.CapProvisional)
	})
}
