package hosting

import (
	"bytes"
	"crypto/md5"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// keyOf returns the host key of a process.
func (h *Host) keyOf(pid etf.Pid) etf.Term {
	if h.singleton {
		return h.kind
	}
	return entitykey.HostKey(h.kind, pid)
}

// member is a host key.
type member struct {
	owner
	serving bool
	// info is nil for a host of release 0.4.
	info *entitykey.Info
}

func (m member) isOld() bool { return m.info == nil }

func (m member) isRepeatable() bool { return !m.isOld() && m.info.Repeatable }

// anyVersion is the version of a state that every host may load. Callers place by it.
const anyVersion = 0

// members are the host keys of a kind. They may be outdated: placement depends on them, but safety
// does not.
type members []member

// place returns the host on which an entity with a state of a version belongs, or zero.
func (ms *members) place(id string, version uint64) etf.Pid {
	return ms.choose(id, func(m member) bool {
		return m.serving && (version == anyVersion || !m.isOld() && m.info.Version >= version)
	})
}

// placeDraining returns the draining host on which an entity most likely runs, or zero.
func (ms *members) placeDraining(id string) etf.Pid {
	return ms.choose(id, func(m member) bool { return !m.serving })
}

// isHomeOf reports whether this host may start an entity. It places by its own version, because a
// host with a lower one may have redirected the request.
func (h *Host) isHomeOf(id string) bool { return h.members.Load().place(id, h.Version) == h.self }

// repairer returns the host that repairs the index, or zero.
func (ms *members) repairer() etf.Pid {
	return ms.choose("", func(m member) bool { return m.serving && !m.isOld() && m.info.Index })
}

// choose selects a candidate by rendezvous hashing, or returns zero if there is none.
func (ms *members) choose(id string, isCandidate func(member) bool) etf.Pid {
	var best owner
	var highest [md5.Size]byte
	var buffer [128]byte
	for _, m := range *ms {
		if !isCandidate(m) {
			continue
		}
		input := append(buffer[:0], m.Pid.Node...)
		input = append(input, 0)
		score := md5.Sum(append(input, id...))
		if order := bytes.Compare(score[:], highest[:]); order > 0 || order == 0 && m.Token > best.Token {
			best, highest = m.owner, score
		}
	}
	return best.Pid
}

// canRun reports whether a serving host may load a state of a version.
func (ms *members) canRun(version uint64) bool { return ms.place("", version) != etf.Pid{} }

func (ms *members) hasOld() bool { return slices.ContainsFunc(*ms, member.isOld) }

// oldServingNode returns the node of a serving host of release 0.4, or "".
func (ms *members) oldServingNode() etf.Atom {
	return ms.choose("", func(m member) bool { return m.serving && m.isOld() }).Node
}

// acceptsOptions reports whether a host is known to accept the call deliver with options.
func (ms *members) acceptsOptions(host etf.Pid) bool {
	return slices.ContainsFunc(*ms, func(m member) bool { return m.Pid == host && !m.isOld() && m.info.Options })
}

// isRepeatable reports whether a host is known to accept keyed calls.
func (ms *members) isRepeatable(host etf.Pid) bool {
	return slices.ContainsFunc(*ms, func(m member) bool { return m.Pid == host && m.isRepeatable() })
}

func (ms *members) hasSameOwners(others *members) bool {
	return len(*ms) == len(*others) && !slices.ContainsFunc(*ms, func(m member) bool { return !others.has(m.owner) })
}

func (ms *members) has(o owner) bool {
	return slices.ContainsFunc(*ms, func(m member) bool { return m.owner == o })
}

// Nodes returns the sorted names of the nodes whose hosts are serving.
func (h *Host) Nodes() (names []string) {
	for _, m := range *h.members.Load() {
		if m.serving {
			names = append(names, string(m.Pid.Node))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
