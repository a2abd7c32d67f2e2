package hosting

import (
	"slices"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// IsKind reports whether a supervisor child is the host of the kind that it is named after.
func IsKind(child gen.SupervisorChildSpec) bool {
	f, ok := child.Child.(*front)
	return ok && !f.spec.singleton && f.spec.label == child.Name
}

// latestHost returns the last host of a kind that has started on a node. Its field host may be nil.
func latestHost(store *bucket.Store, kind string) registered {
	r := bucket.Shared[registry](store)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest[kind]
}

// LockError returns why the host of a kind cannot get its key, unless waiting may help.
func LockError(store *bucket.Store, kind string) error {
	if h := latestHost(store, kind).host; h != nil {
		if err := h.lockError.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// WhyNotReady returns what the host of a kind on a node still has to do, or "" if it is ready.
//
// It covers only the steps that a host completes by itself. One that cannot get its key is ready
// once it routes, because the remedy may need the program to run, or its deploy to continue.
func WhyNotReady(store *bucket.Store, kind string) string {
	latest := latestHost(store, kind)
	h := latest.host
	if h == nil || h.active.Err() != nil {
		return "its host is not running"
	}
	known := h.members.Load()
	switch {
	case known == latest.noMembers:
		return "its host has not read the host keys yet"
	case h.child == nil, h.knowsOwnKey(known), h.canOnlyRoute(known):
		return ""
	}
	if err := LockError(store, kind); err != nil {
		return "its host cannot get its key: " + err.Error()
	}
	return "its host waits for its key, which needs direct connections to a quorum"
}

// knowsOwnKey reports whether the host has its key, and places entities on itself.
func (h *Host) knowsOwnKey(known *members) bool {
	h.mu.Lock()
	defer h.unlock()
	return h.mandate != nil && h.mandate.isAccepting() && known.has(h.mandate.owner)
}

// canOnlyRoute reports whether the host gets no key because of hosts of release 0.4, a full
// cluster, or a quorum that it reaches only through a relay.
func (h *Host) canOnlyRoute(known *members) bool {
	d := h.store.Driver
	if h.Version != anyVersion && known.oldServingNode() != "" {
		return true
	}
	if room := d.Capacity(); room.Refusing && room.Refusals > 0 {
		return true
	}
	servesElsewhere := func(m member) bool { return m.serving && m.Pid.Node != h.self.Node }
	return d.Serves() && !d.Quorum() && slices.ContainsFunc(*known, servesElsewhere)
}
